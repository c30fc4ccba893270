import { configsTab } from "./configs.js";
import { Table, age, bytes, facts, h, link, number, time } from "./view.js";

/** Replicas of the metadata fetch several times a second. */
const SILENCE = 5000;

/** What a partition lacks. */
function why({ leaderId, replicaNodes, isrNodes, offlineReplicas, refuses }) {
  const late = replicaNodes.filter((node) => !isrNodes.includes(node) && !offlineReplicas.includes(node));
  return [leaderId < 0 && "have no leader", offlineReplicas.length > 0 && `lack broker ${offlineReplicas.join(" and ")}`,
    late.length > 0 && `wait for broker ${late.join(" and ")} to catch up`, refuses && "refuse acks=all"].filter(Boolean).join(", ");
}

/** Since when a broker is away. Whom neither the quorum nor this tab has seen was away before the tab was opened. */
function absence({ since, brokers }, id) {
  const last = brokers.get(id);
  const clock = time(last ?? since).slice(11, 16);
  return last ? ` since ${clock} (${age(last)})` : ` since before ${clock}`;
}

export function brokerPage(cluster, id) {
  const { element, refresh } = configsTab(cluster, Number(id));
  return { element: h("div", {}, h("h1", {}, `Broker ${id}`), element), refresh };
}

/** How the cluster stands: who leads, who lags, what lacks replicas. */
export function overviewPage(cluster) {
  const [summary, quorum, missing] = [h("div"), h("div"), h("div")];
  const brokers = new Table([
    { title: "Broker", value: (row) => row.id, cell: (row) => link(row.id, "", row.id), isNumber: true },
    { title: "State", value: (row) => row.state, cell: (row) => [
      h(`span.${row.state === "up" ? "good" : "bad"}`, {}, row.state), row.state === "away" && absence(cluster.seen, row.id)] },
    { title: "Address", value: (row) => row.address },
    { title: "Rack", value: (row) => row.rack ?? "–" },
    { title: "Leads", value: (row) => row.leads, isNumber: true },
    { title: "Replicas", value: (row) => row.replicas, isNumber: true },
    { title: "Data", value: (row) => row.size, cell: (row) => bytes(row.size), isNumber: true },
    { title: "Disk free", value: (row) => row.free, cell: (row) => [bytes(row.free), " ", row.total > 0
      && h("meter", { value: 1 - row.free / row.total, low: 0.75, high: 0.9, optimum: 0, "aria-label": "Share of the disk in use" })], isNumber: true },
  ], { filter: false });

  async function refresh() {
    const [topics, answer] = await Promise.all([cluster.topics(), cluster.ask("DescribeCluster", { includeFencedBrokers: true })]);
    const dirs = new Map(await cluster.everywhere("DescribeLogDirs", { topics: null }));
    const refusing = await cluster.refusing(topics.values());
    const partitions = [...topics.values()].flatMap((topic) =>
      topic.partitions.map((one) => ({ ...one, topic: topic.name, refuses: refusing.has(one) })));
    const lacking = partitions.filter((one) => one.leaderId < 0 || one.isrNodes.length < one.replicaNodes.length);
    summary.replaceChildren(facts({
      Brokers: `${number(answer.brokers.filter((broker) => !broker.isFenced).length)} of ${number(answer.brokers.length)}`, Topics: number(topics.size),
      Partitions: number(partitions.length),
      "Without a leader": number(partitions.filter((one) => one.leaderId < 0).length),
      "Lack replicas": number(lacking.length),
      "Refuse acks=all": h("span", { class: refusing.size > 0 ? "bad" : null }, number(refusing.size)),
    }));
    const rows = answer.brokers.map((broker) => {
      const results = dirs.get(broker.brokerId)?.results ?? [];
      const sum = (values) => (results.length > 0 ? values.reduce((a, b) => a + b, 0) : null);
      return {
        id: broker.brokerId, address: `${broker.host}:${broker.port}`, rack: broker.rack,
        state: broker.isFenced ? "away" : results.length > 0 || cluster.doubts.size === 0 ? "up" : "silent",
        leads: partitions.filter((one) => one.leaderId === broker.brokerId).length,
        replicas: partitions.filter((one) => one.replicaNodes.includes(broker.brokerId)).length,
        size: sum(results.flatMap((dir) => dir.topics.flatMap((topic) => topic.partitions.map((one) => one.partitionSize)))),
        free: sum(results.map((dir) => dir.usableBytes)), total: sum(results.map((dir) => dir.totalBytes)),
      };
    });
    brokers.rows = rows;
    missing.replaceChildren(...(lacking.length === 0 ? [] : [
      h("h2", {}, "Partitions that lack replicas"),
      h("ul", {}, [...Map.groupBy(lacking, why)].map(([reason, some]) => h("li", {}, `${number(some.length)} ${reason}: `,
        some.slice(0, 10).flatMap((one) => [link(`${one.topic}-${one.partitionIndex}`, "topics", one.topic, "partitions"), " "]),
        some.length > 10 && "…"))),
    ]));
    await refreshQuorum();
    // Now it may be known since when a broker is away.
    brokers.rows = rows;
  }

  async function refreshQuorum() {
    const { topics } = await cluster.ask("DescribeQuorum", { topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }] });
    const state = topics[0].partitions[0];
    const end = Math.max(...state.currentVoters.map((voter) => voter.logEndOffset), 0);
    const replicas = [...state.currentVoters, ...state.observers];
    const newest = Math.max(...replicas.map((one) => one.lastFetchTimestamp));
    for (const { replicaId, lastFetchTimestamp } of replicas) {
      if (lastFetchTimestamp > 0 && newest - lastFetchTimestamp > SILENCE) cluster.seen.brokers.set(replicaId, lastFetchTimestamp);
    }
    quorum.replaceChildren(
      h("h2", {}, "Metadata quorum"),
      state.errorCode
        ? h("p.bad", { role: "alert" }, "No controller leads, so nothing can be changed: more than half of the controllers must be up.")
        : h("ul", {}, [...state.currentVoters.map((one) => ["voter", one]), ...state.observers.map((one) => ["observer", one])].map(
          ([role, one]) => h("li", {}, `${one.replicaId}: ${one.replicaId === state.leaderId ? "leader" : role}`,
            one.logEndOffset < end && `, ${number(end - one.logEndOffset)} records behind, last caught up ${time(one.lastCaughtUpTimestamp)}`))));
  }

  return { element: h("div", {}, h("h1", {}, "Overview"), summary, brokers.element, missing, quorum), refresh };
}
