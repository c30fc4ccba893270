import { Connection, checked, errors } from "./protocol.js";
import { place, some } from "./view.js";

const utf8 = new TextEncoder();

/** The brokers, each by a connection of its own. */
export class Cluster {
  #nodes = new Map();
  #mechanisms = ["SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"];
  #least = new Map();
  #leastUntil = 0;
  /** All topics as they were last: to be shown until they have been asked for again, which takes a while for thousands. */
  known = new Map();
  /** What could not be found out since the page was last refreshed, in sentences: what is missing must not pass for nothing. */
  doubts = new Set();

  /** `facts` is what the broker tells of itself; `login` is {user, password} where clients log in. */
  constructor(facts, token, login) {
    Object.assign(this, { facts, token, login });
  }

  node(id = this.facts.node) {
    const known = this.#nodes.get(id);
    if (known && !known.isOver) return known.connection;
    const entry = { isOver: false };
    entry.connection = this.#open(id);
    entry.connection.then((connection) => connection.closed.then(() => (entry.isOver = true)), () => (entry.isOver = true));
    this.#nodes.set(id, entry);
    return entry.connection;
  }

  async #open(id) {
    const address = new URL("/console/kafka", location.href);
    address.protocol = location.protocol === "https:" ? "wss:" : "ws:";
    address.searchParams.set("node", id);
    if (this.token) address.searchParams.set("token", this.token);
    if (this.facts.mechanisms.length === 0) return Connection.open(address);
    let failure = new Error(`Nobody can log in here: the console knows PLAIN and SCRAM, the broker ${this.facts.mechanisms.join(", ")}.`);
    // Nobody knows for which of them they have a password.
    for (const mechanism of this.#mechanisms.filter((name) => this.facts.mechanisms.includes(name))) {
      const connection = await Connection.open(address);
      try {
        await logIn(connection, mechanism, this.login);
        this.#mechanisms = [mechanism];
        return connection;
      } catch (error) {
        connection.close(error.message);
        failure = error;
      }
    }
    throw failure;
  }

  async ask(name, body, node) {
    return (await this.node(node)).ask(name, body);
  }

  /** Topics with their partitions, by name; all if none are named. */
  async topics(names, mustBeThere = true) {
    const answer = await this.ask("Metadata", {
      topics: names?.map((name) => ({ name })) ?? null, allowAutoTopicCreation: false, includeTopicAuthorizedOperations: false,
    });
    this.brokers = answer.brokers;
    for (const { nodeId } of answer.brokers) this.seen.brokers.set(nodeId, Date.now());
    const topics = new Map();
    if (!names) this.known = topics;
    for (const topic of answer.topics) {
      if (mustBeThere && names?.length === 1) checked(topic);
      topic.partitions.sort((a, b) => a.partitionIndex - b.partitionIndex);
      topics.set(topic.name, topic);
    }
    return topics;
  }

  /** Those of the topics' partitions that refuse acks=all: fewer replicas are in sync than min.insync.replicas asks for. */
  async refusing(topics) {
    const lacking = [...topics].filter((topic) => topic.partitions.some((one) => one.isrNodes.length < one.replicaNodes.length));
    // The configs of thousands of topics are work for a broker, which has enough to do just then.
    if (Date.now() > this.#leastUntil) [this.#least, this.#leastUntil] = [new Map(), Date.now() + 60_000];
    const unknown = lacking.filter(({ name }) => lacking.length === 1 || !this.#least.has(name));
    if (unknown.length > 0) {
      const { results } = await this.ask("DescribeConfigs", {
        resources: unknown.map(({ name }) => ({ resourceType: 2, resourceName: name, configurationKeys: ["min.insync.replicas"] })),
        includeSynonyms: false, includeDocumentation: false,
      });
      for (const { resourceName, configs } of results) this.#least.set(resourceName, Number(configs[0]?.value ?? 1));
    }
    return new Set(lacking.flatMap(({ name, partitions }) =>
      partitions.filter((one) => one.isrNodes.length < Math.min(this.#least.get(name), one.replicaNodes.length))));
  }

  /** What each broker that answers says to a question, as [[node, answer]]. */
  async everywhere(name, body) {
    await this.topics([]);
    const answers = await Promise.all(this.brokers.map(async ({ nodeId }) => {
      try {
        return [[nodeId, await this.ask(name, body, nodeId)]];
      } catch (error) {
        if (error.code !== "CLUSTER_AUTHORIZATION_FAILED") this.doubts.add(`What broker ${nodeId} has is missing here: ${error.message}`);
        return [];
      }
    }));
    return answers.flat();
  }

  /** The bytes of each topic and partition on each broker: Map(topic → Map(partition → Map(node → bytes))). */
  async sizes(topic, partitions) {
    const wanted = topic ? [{ topic, partitions }] : null;
    const sizes = new Map();
    for (const [node, { results }] of await this.everywhere("DescribeLogDirs", { topics: wanted })) {
      for (const { name, partitions } of results.flatMap((result) => result.topics)) {
        if (!sizes.has(name)) sizes.set(name, new Map());
        for (const { partitionIndex, partitionSize } of partitions) {
          if (!sizes.get(name).has(partitionIndex)) sizes.get(name).set(partitionIndex, new Map());
          sizes.get(name).get(partitionIndex).set(node, partitionSize);
        }
      }
    }
    return sizes;
  }

  /** Offsets by time, −1 for the end and −2 for the start: Map(topic → Map(partition → offset)), without those nobody tells. */
  async offsets(topics, timestamp, isolationLevel = 0) {
    const byLeader = new Map();
    for (const topic of topics) {
      for (const { leaderId, partitionIndex } of topic.partitions) {
        if (leaderId < 0) continue;
        if (!byLeader.has(leaderId)) byLeader.set(leaderId, new Map());
        const some = byLeader.get(leaderId);
        if (!some.has(topic.name)) some.set(topic.name, []);
        some.get(topic.name).push({ partitionIndex, timestamp });
      }
    }
    const found = new Map(topics.map((topic) => [topic.name, new Map()]));
    await Promise.all([...byLeader].map(async ([leader, some]) => {
      const answer = await this.ask("ListOffsets", {
        replicaId: -1, isolationLevel, topics: [...some].map(([name, partitions]) => ({ name, partitions })),
      }, leader).catch(() => ({ topics: [] }));
      for (const { name, partitions } of answer.topics) {
        for (const one of partitions) if (!one.errorCode) found.get(name).set(one.partitionIndex, one.offset);
      }
    }));
    const unknown = topics.flatMap(({ name, partitions }) =>
      partitions.filter((one) => !found.get(name).has(one.partitionIndex)).map((one) => place(name, one.partitionIndex)));
    if (unknown.length > 0) this.doubts.add(`No leader answers for ${some(unknown)}: what is there is missing here.`);
    return found;
  }

  async coordinator(group) {
    const { coordinators } = await this.ask("FindCoordinator", { keyType: 0, coordinatorKeys: [group] });
    return checked(coordinators[0]).nodeId;
  }

  /**
   * Where groups of one coordinator are in their topics, and how far behind: Map(group → [{topic, partition, offset, start, end, lag}]).
   *
   * `offset` is null where nothing was committed, `lag` where it is not known. `described` has who is in them, as `members` tells.
   */
  async progress(groups, node, described = new Map()) {
    const answer = await this.ask("OffsetFetch", { groups: groups.map((groupId) => ({ groupId, topics: null })) }, node);
    for (const { errorCode } of answer.groups) if (errorCode) this.doubts.add(`Offsets are missing here: ${errors[errorCode]}`);
    const there = described.size > 0 ? await this.topics() : new Map();
    for (const { groupId, topics } of answer.groups) {
      const assigned = new Set(described.get(groupId)?.people?.flatMap(({ has }) => has.map(([name]) => name)));
      // Members write what they like into their assignments.
      const isNew = (name) => there.has(name) && !topics.some((topic) => topic.name === name);
      for (const name of assigned) if (isNew(name)) topics.push({ name, partitions: [] });
    }
    const names = new Set(answer.groups.flatMap((group) => group.topics.map((topic) => topic.name)));
    const topics = names.size > 0 ? await this.topics([...names], false) : new Map();
    const [starts, ends] = await Promise.all([-2, -1].map((time) => this.offsets([...topics.values()], time)));
    const progress = new Map(answer.groups.map((group) => [group.groupId, group.topics.flatMap(({ name, partitions }) => {
      const committed = new Map(partitions.map((one) => [one.partitionIndex, one.committedOffset]));
      return topics.get(name).partitions.map(({ partitionIndex: partition, leaderId }) => {
        const [offset, start, end] = [committed.get(partition) ?? null, starts.get(name).get(partition), ends.get(name).get(partition)];
        const lag = end === undefined ? null : Math.max(0, end - Math.max(offset, start ?? 0));
        return { topic: name, partition, leaderId, offset, start, end, lag };
      });
    })]));
    // The end of a transaction takes an offset, which nobody reads.
    await Promise.all([...progress.values()].flat().filter((part) => part.lag === 1).slice(0, 200).map(async (part) => {
      const wanted = { topicName: part.topic, partitionIndex: part.partition, offset: part.end - 1, maxRecords: 1, maxValueBytes: 0 };
      const last = await this.ask("SearchRecords", wanted, part.leaderId).catch(() => null);
      if (last?.records.length === 0 && last.nextOffset >= part.end) part.lag = 0;
    }));
    return progress;
  }

  /** The configs of a topic or a broker, with their documentation and what else is said of each. */
  async configs(resource, node = resource.resourceType === 4 ? Number(resource.resourceName) : undefined) {
    const { results: [answer] } = await this.ask("DescribeConfigs", {
      resources: [{ ...resource, configurationKeys: null }], includeSynonyms: true, includeDocumentation: true,
    }, node);
    return checked(answer).configs;
  }
}

async function logIn(connection, mechanism, { user, password }) {
  await connection.ask("SaslHandshake", { mechanism });
  const say = async (text) => {
    const { authBytes } = await connection.ask("SaslAuthenticate", { authBytes: utf8.encode(text) });
    return new TextDecoder().decode(authBytes);
  };
  if (mechanism === "PLAIN") return say(`\0${user}\0${password}`);
  return scram(say, `SHA-${mechanism.slice(-3)}`, user, password);
}

const base64 = (bytes) => btoa(String.fromCharCode(...new Uint8Array(bytes)));
const unbase64 = (text) => Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0));

/** What a broker keeps in place of a password (RFC 5802). */
export async function salt(password, hash, salt, iterations) {
  if (!crypto.subtle) throw new Error("A browser salts passwords for SCRAM only over https, or on the broker's own machine.");
  const secret = await crypto.subtle.importKey("raw", utf8.encode(password), "PBKDF2", false, ["deriveBits"]);
  return new Uint8Array(await crypto.subtle.deriveBits({ name: "PBKDF2", hash, salt, iterations }, secret, Number(hash.slice(4))));
}

/** RFC 5802. */
async function scram(say, hash, user, password) {
  const name = user.replaceAll("=", "=3D").replaceAll(",", "=2C");
  const first = `n=${name},r=${base64(crypto.getRandomValues(new Uint8Array(18)))}`;
  const challenge = await say(`n,,${first}`);
  const { r, s, i } = Object.fromEntries(challenge.split(",").map((part) => [part[0], part.slice(2)]));
  if (!r.startsWith(first.split(",r=")[1])) throw new Error("The broker's answer is not to this login.");
  const salted = await salt(password, hash, unbase64(s), Number(i));
  const hmac = async (key, text) => crypto.subtle.sign(
    "HMAC", await crypto.subtle.importKey("raw", key, { name: "HMAC", hash }, false, ["sign"]), utf8.encode(text));
  const key = new Uint8Array(await hmac(salted, "Client Key"));
  const last = `c=biws,r=${r}`;
  const signature = new Uint8Array(await hmac(await crypto.subtle.digest(hash, key), `${first},${challenge},${last}`));
  await say(`${last},p=${base64(key.map((byte, index) => byte ^ signature[index]))}`);
}
