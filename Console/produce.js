import { checked } from "./protocol.js";
import { h, note } from "./view.js";

const table = Uint32Array.from({ length: 256 }, (_, byte) => {
  for (let bit = 0; bit < 8; bit++) byte = byte & 1 ? (byte >>> 1) ^ 0x82f63b78 : byte >>> 1;
  return byte;
});

/** CRC-32C. */
function checksum(bytes) {
  let value = -1;
  for (const byte of bytes) value = table[(value ^ byte) & 255] ^ (value >>> 8);
  return ~value >>> 0;
}

function varint(value) {
  const bytes = [];
  let rest = value < 0 ? -2 * value - 1 : 2 * value;
  for (; rest > 127; rest = Math.floor(rest / 128)) bytes.push((rest % 128) | 128);
  return [...bytes, rest];
}

const utf8 = (text) => [...new TextEncoder().encode(text)];
const field = (text) => (text === null ? varint(-1) : [...varint(utf8(text).length), ...utf8(text)]);

/** What Kafka's producer takes a key's partition from. */
function murmur2(bytes) {
  const mix = (value) => Math.imul(value, 0x5bd1e995);
  let hash = 0x9747b28c ^ bytes.length;
  for (let at = 0; at < bytes.length; at += 4) {
    const word = bytes.slice(at, at + 4).reduce((all, byte, index) => all | (byte << (8 * index)), 0);
    hash = at + 4 > bytes.length ? mix(hash ^ word) : mix(hash) ^ mix(mix(word) ^ (mix(word) >>> 24));
  }
  hash = mix(hash ^ (hash >>> 13));
  return (hash ^ (hash >>> 15)) & 0x7fffffff;
}

/** A batch of one record. */
function batch({ key, value, headers }) {
  const body = [0, ...varint(0), ...varint(0), ...field(key), ...field(value), ...varint(headers.length),
    ...headers.flatMap(([name, value]) => [...field(name), ...field(value)])];
  const record = [...varint(body.length), ...body];
  const bytes = new Uint8Array(61 + record.length);
  const view = new DataView(bytes.buffer);
  const now = BigInt(Date.now());
  view.setInt32(8, bytes.length - 12);
  view.setInt32(12, -1);
  view.setInt8(16, 2);
  view.setBigInt64(27, now);
  view.setBigInt64(35, now);
  view.setBigInt64(43, -1n);
  view.setInt16(51, -1);
  view.setInt32(53, -1);
  view.setInt32(57, 1);
  bytes.set(record, 61);
  view.setUint32(17, checksum(bytes.subarray(21)));
  return bytes;
}

/** A form that writes a record. */
export function produceTab(cluster, name) {
  const answer = h("div", { role: "status" });
  const partition = h("select", { name: "partition" });
  const form = h("form.tall", {
    onsubmit: async (event) => {
      event.preventDefault();
      const button = form.querySelector("button");
      button.disabled = true;
      try {
        const { key, value, headers, deletes } = Object.fromEntries(new FormData(form));
        const topic = (await cluster.topics([name])).get(name);
        if (key !== "" && partition.value === "") await checkHash();
        const chosen = key === "" ? Math.floor(Math.random() * 2 ** 31) : murmur2(utf8(key));
        const place = topic.partitions[partition.value === "" ? chosen % topic.partitions.length : Number(partition.value)];
        if (place.leaderId < 0) throw new Error(`Partition ${place.partitionIndex} has no leader.`);
        const records = batch({ key: key === "" ? null : key, value: deletes ? null : value,
          headers: headers.split("\n").filter(Boolean).map((line) => [line.split(":")[0].trim(), line.split(":").slice(1).join(":").trim()]) });
        const { responses } = await cluster.ask("Produce", { acks: -1, timeoutMs: 20_000,
          topicData: [{ name, partitionData: [{ index: place.partitionIndex, records }] }] }, place.leaderId);
        const done = checked(responses[0].partitionResponses[0]);
        const where = done.baseOffset < 0 ? "where the topic's partitioner wants it" : `to partition ${done.index} at offset ${done.baseOffset}`;
        answer.replaceChildren(note(`Written ${where}.`, "good"));
      } catch (error) {
        answer.replaceChildren(note(error.message, "bad"));
      }
      button.disabled = false;
      button.focus();
    },
  }, h("label", {}, "Partition", partition), h("label", {}, "Key", h("input", { name: "key" })),
  h("label", {}, "Value", h("textarea", { name: "value" })),
  h("label", {}, "Headers, as name: value in a line each", h("textarea", { name: "headers" })),
  h("p.bar", {}, h("button.main", {}, "Write"), h("label", {}, h("input", { type: "checkbox", name: "deletes" }), "no value, which deletes the key")), answer);

  /** In another partition a record would not take the place of those with its key. */
  async function checkHash() {
    const configs = new Map((await cluster.configs({ resourceType: 2, resourceName: name })).map((one) => [one.name, one.value]));
    const rule = configs.get("partitioner") === "key-hash" ? configs.get("partitioner.key-hash.hash") ?? "murmur2" : configs.get("partitioner");
    if (rule === "murmur2" || configs.get("partitioner.mode") === "route") return;
    throw new Error(`This topic places keys by ${rule}: choose the partition. 'broker explain route' tells which.`);
  }

  async function refresh() {
    const topic = (await cluster.topics([name])).get(name);
    partition.replaceChildren(h("option", { value: "" }, "by the key's hash (murmur2)"), ...topic.partitions.map((one) => h("option", { value: String(one.partitionIndex) }, one.partitionIndex)));
  }
  return { element: form, refresh: async () => partition.children.length === 0 && refresh() };
}
