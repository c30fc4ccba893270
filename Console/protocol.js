// Kafka's protocol, as protocol.txt describes it in the notation of Protocol/README.md.

export const errors = {};
const apis = {};

/** Later versions name topics by their ids alone. */
const lastWithNames = { Produce: 12, OffsetCommit: 9, OffsetFetch: 9 };

function range(text) {
  const found = text.match(/^(\d*)\.\.(\d*)$/);
  return found && [Number(found[1] || 0), found[2] ? Number(found[2]) : Infinity];
}

function parseField(words, structs) {
  const [, list, type] = words[1].match(/^(\[?)(\w+)/);
  const field = { name: words[0][0].toLowerCase() + words[0].slice(1), type, isList: list !== "", versions: [0, Infinity] };
  for (let index = 2; index < words.length; index++) {
    const word = words[index];
    if (word === "=") {
      field.initial = { null: null, true: true, false: false }[words[++index]];
      if (field.initial === undefined) field.initial = Number(words[index]);
    } else if (word[0] === "#") field.isTagged = true;
    else if (word !== "~") field.versions = range(word);
  }
  if (!(type in primitives)) field.struct = structs[type] ??= [];
  return field;
}

/** Reads the descriptions of all messages. */
export function learn(text) {
  let api, structs, open;
  for (const line of text.split("\n")) {
    const words = line.trim().split(" ");
    const depth = line.search(/\S/) / 4;
    if (depth < 0) continue;
    if (depth > 0) {
      if (words[0] === "struct") {
        open[depth] = structs[words[1]] ??= [];
      } else {
        const field = parseField(words, structs);
        // No page needs a tagged field.
        if (!field.isTagged) open[depth - 1].push(field);
        open[depth] = field.struct;
      }
    } else if (words[0] === "error") errors[words[1]] = words[2];
    else if (words[0] === "api") api = apis[words[1]] = { name: words[1], key: Number(words[2]) };
    else if (words[0] === "versions") api.last = Math.min(range(words[1])[1], lastWithNames[api.name] ?? Infinity);
    else if (words[0] === "flexible") api.flexible = words[1] === "never" ? Infinity : range(words[1])[0];
    else if (words[0] === "request" || words[0] === "response") {
      structs = {};
      open = [(api[words[0]] = [])];
    }
  }
}

const utf8 = new TextEncoder();
const text = new TextDecoder("utf-8", { ignoreBOM: true });

class Writer {
  constructor() {
    this.view = new DataView(new ArrayBuffer(512));
    this.at = 0;
  }
  grow(count) {
    if (this.at + count > this.view.byteLength) {
      const larger = new Uint8Array(Math.max(this.view.byteLength * 2, this.at + count));
      larger.set(new Uint8Array(this.view.buffer));
      this.view = new DataView(larger.buffer);
    }
    this.at += count;
    return this.at - count;
  }
  put(size, type, value) {
    // To grow makes another view.
    const at = this.grow(size);
    this.view["set" + type](at, value);
  }
  varint(value) {
    for (; value > 127; value = Math.floor(value / 128)) this.put(1, "Uint8", (value % 128) | 128);
    this.put(1, "Uint8", value);
  }
  raw(bytes) {
    const at = this.grow(bytes.length);
    new Uint8Array(this.view.buffer).set(bytes, at);
  }
  get bytes() {
    return new Uint8Array(this.view.buffer, 0, this.at);
  }
}

class Reader {
  constructor(bytes) {
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.at = 0;
  }
  skip(count) {
    this.at += count;
    return this.at - count;
  }
  varint() {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = this.view.getUint8(this.skip(1));
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
  }
  skipTags() {
    for (let count = this.varint(); count > 0; count--) {
      this.varint();
      this.skip(this.varint());
    }
  }
  raw(count) {
    return new Uint8Array(this.view.buffer, this.view.byteOffset + this.skip(count), count);
  }
}

const zero = new Uint8Array(16);
const number = (size, name) => ({
  initial: 0,
  write: (writer, value) => writer.put(size, name, value),
  read: (reader) => reader.view["get" + name](reader.skip(size)),
});
const lengthed = (short, initial, encode, decode) => ({
  initial,
  short,
  write: (writer, value) => writer.raw(encode(value)),
  size: (value) => encode(value).length,
  read: (reader, length) => decode(reader.raw(length)),
});
const blob = lengthed(false, new Uint8Array(), (value) => value, (bytes) => bytes);
const primitives = {
  bool: { initial: false, write: (writer, value) => writer.put(1, "Int8", value ? 1 : 0),
          read: (reader) => reader.view.getInt8(reader.skip(1)) !== 0 },
  int8: number(1, "Int8"), int16: number(2, "Int16"), uint16: number(2, "Uint16"), int32: number(4, "Int32"),
  float64: number(8, "Float64"),
  int64: { initial: 0, write: (writer, value) => writer.put(8, "BigInt64", BigInt(value)),
           read: (reader) => Number(reader.view.getBigInt64(reader.skip(8))) },
  uuid: { initial: zero, write: (writer, value) => writer.raw(value), read: (reader) => reader.raw(16) },
  string: lengthed(true, "", (value) => utf8.encode(value), (bytes) => text.decode(bytes)),
  bytes: blob, records: blob,
};

const has = (field, version) => field.versions[0] <= version && version <= field.versions[1];

function initial(field) {
  if (field.initial !== undefined) return field.initial;
  if (field.isList) return [];
  return field.struct ? {} : field.type === "records" ? null : primitives[field.type].initial;
}

function writeLength(writer, length, isCompact, isShort) {
  if (isCompact) writer.varint(length + 1);
  else if (isShort) writer.put(2, "Int16", length);
  else writer.put(4, "Int32", length);
}

function writeOne(writer, field, value, version, isFlexible) {
  if (field.struct) return write(writer, field.struct, value, version, isFlexible);
  const type = primitives[field.type];
  if (type.size) writeLength(writer, value === null ? -1 : type.size(value), isFlexible, type.short);
  if (value !== null) type.write(writer, value);
}

function writeField(writer, field, value, version, isFlexible) {
  if (!field.isList) return writeOne(writer, field, value, version, isFlexible);
  writeLength(writer, value === null ? -1 : value.length, isFlexible, false);
  for (const element of value ?? []) writeOne(writer, field, element, version, isFlexible);
}

function write(writer, fields, values, version, isFlexible) {
  for (const field of fields) {
    const value = values[field.name];
    if (has(field, version)) writeField(writer, field, value === undefined ? initial(field) : value, version, isFlexible);
  }
  if (isFlexible) writer.varint(0);
}

function readLength(reader, isCompact, isShort) {
  if (isCompact) return reader.varint() - 1;
  return isShort ? reader.view.getInt16(reader.skip(2)) : reader.view.getInt32(reader.skip(4));
}

function readOne(reader, field, version, isFlexible) {
  if (field.struct) return read(reader, field.struct, version, isFlexible);
  const type = primitives[field.type];
  if (!type.size) return type.read(reader);
  const length = readLength(reader, isFlexible, type.short);
  return length < 0 ? null : type.read(reader, length);
}

function readField(reader, field, version, isFlexible) {
  if (!field.isList) return readOne(reader, field, version, isFlexible);
  const length = readLength(reader, isFlexible, false);
  if (length < 0) return null;
  const all = [];
  for (let index = 0; index < length; index++) all.push(readOne(reader, field, version, isFlexible));
  return all;
}

function read(reader, fields, version, isFlexible) {
  const values = {};
  for (const field of fields) {
    values[field.name] = has(field, version) ? readField(reader, field, version, isFlexible) : initial(field);
  }
  if (isFlexible) reader.skipTags();
  return values;
}

/** Which partitions a member of a classic group has: {topic: [partition]}. */
export function assignment(bytes) {
  const reader = new Reader(bytes);
  const int = () => primitives.int32.read(reader);
  reader.skip(2);
  // Any client may have written anything there.
  const list = (read) => Array.from({ length: Math.min(int(), bytes.length) }, read);
  try {
    return Object.fromEntries(list(() => [text.decode(reader.raw(primitives.int16.read(reader))), list(int)]));
  } catch {
    return {};
  }
}

/** An answer that is an error. */
export class KafkaError extends Error {
  constructor(code, message) {
    super(message || errors[code] || `error ${code}`);
    this.code = errors[code] ?? String(code);
  }
}

/** An answer, or a part of one; throws if it tells of an error. */
export function checked(answer) {
  if (answer.errorCode) throw new KafkaError(answer.errorCode, answer.errorMessage);
  return answer;
}

/** How long a broker may be silent, in milliseconds: what it only looks up takes no time. */
const patience = (name) => (/^(ApiVersions|Metadata|OffsetFetch|List|Describe)/.test(name) ? 8000 : 120_000);

/** Requests to one broker; answers come in the order that was asked. */
export class Connection {
  #socket;
  #pending = [];
  /** What has come of the next answers, and how many bytes must be there before it is looked at. */
  #pieces = [];
  #held = 0;
  #wanted = 4;
  #correlation = 0;
  #versions = {};
  #end;
  #timer;
  /** Fulfilled when the connection has ended. */
  closed = new Promise((resolve) => (this.#end = resolve));

  static open(url) {
    const connection = new Connection();
    return new Promise((resolve, reject) => {
      const socket = (connection.#socket = new WebSocket(url));
      socket.binaryType = "arraybuffer";
      socket.onmessage = (event) => {
        connection.#received(new Uint8Array(event.data));
        connection.#expect();
      };
      socket.onclose = () => connection.close("The broker has closed the connection.");
      connection.closed.then(reject);
      connection.#expect("ApiVersions");
      socket.onopen = async () => {
        try {
          const answer = await connection.ask("ApiVersions", { clientSoftwareName: "console", clientSoftwareVersion: "1" });
          for (const api of answer.apiKeys) connection.#versions[api.apiKey] = [api.minVersion, api.maxVersion];
          resolve(connection);
        } catch (error) {
          reject(error);
        }
      };
    });
  }

  close(why) {
    const error = new Error(why);
    this.isClosed = true;
    this.#socket.close();
    this.#end(error);
    for (const one of this.#pending.splice(0)) one.reject(error);
  }

  #expect(name = this.#pending[0]?.api.name) {
    clearTimeout(this.#timer);
    if (name) this.#timer = setTimeout(() => this.close("The broker does not answer."), patience(name));
  }

  ask(name, body = {}) {
    const api = apis[name];
    const theirs = this.#versions[api.key];
    if (this.isClosed) return Promise.reject(new Error("The broker has closed the connection."));
    if (!theirs && name !== "ApiVersions") return Promise.reject(new KafkaError(35, `This broker has no ${name}.`));
    const version = name === "ApiVersions" ? 3 : Math.min(api.last, theirs[1]);
    const isFlexible = version >= api.flexible;
    const writer = new Writer();
    const [size, id] = [writer.grow(4), this.#correlation++];
    primitives.int16.write(writer, api.key);
    primitives.int16.write(writer, version);
    primitives.int32.write(writer, id);
    writeLength(writer, 7, false, true);
    writer.raw(utf8.encode("console"));
    if (isFlexible) writer.varint(0);
    write(writer, api.request, body, version, isFlexible);
    writer.view.setInt32(size, writer.at - 4);
    return new Promise((resolve, reject) => {
      if (this.#pending.push({ id, api, version, resolve, reject }) === 1) this.#expect();
      this.#socket.send(writer.bytes);
    });
  }

  #received(bytes) {
    this.#pieces.push(bytes);
    this.#held += bytes.length;
    // A large answer comes in hundreds of pieces, which are put together once.
    if (this.#held < this.#wanted) return;
    const all = new Uint8Array(this.#held);
    this.#pieces.reduce((at, piece) => (all.set(piece, at), at + piece.length), 0);
    let at = 0;
    this.#wanted = 4;
    while (all.length - at >= this.#wanted) {
      const size = 4 + new DataView(all.buffer).getInt32(at);
      if (all.length - at < size) this.#wanted = size;
      else this.#answered(all.subarray(at + 4, (at += size)));
    }
    this.#pieces = [all.subarray(at)];
    this.#held = all.length - at;
  }

  #answered(frame) {
    const { id, api, version, resolve, reject } = this.#pending.shift();
    const reader = new Reader(frame);
    try {
      if (primitives.int32.read(reader) !== id) throw new Error("An answer to another request.");
      const isFlexible = version >= api.flexible;
      if (isFlexible && api.key !== 18) reader.skipTags();
      resolve(checked(read(reader, api.response, version, isFlexible)));
    } catch (error) {
      reject(error);
    }
  }
}

/** Names in lists that fit a message: it has a megabyte at most, and a character up to three bytes. */
export function sliced(names) {
  let size = 0;
  const slices = [];
  for (const name of names) (slices[Math.floor((size += name.length + 8) / 250_000)] ??= []).push(name);
  return slices;
}
