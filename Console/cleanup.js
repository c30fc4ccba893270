import { Table, bytes, h, note, time } from "./view.js";

/** For one partition after the other, what each policy would take away with those configs. Throws if that may not be all. */
export async function* removals(cluster, name, configs) {
  const unfinished = [];
  for (const { partitionIndex, leaderId } of (await cluster.topics([name])).get(name).partitions) {
    if (leaderId < 0) throw new Error(`Partition ${partitionIndex} has no leader.`);
    const { policies } = await cluster.ask("PlanCleanup", { topicName: name, partitionIndex, configs }, leaderId);
    yield policies.filter((policy) => policy.recordCount > 0).map((policy) => ({ ...policy, partition: partitionIndex }));
    if (policies.some((policy) => policy.unjudgedOffset >= 0)) unfinished.push(partitionIndex);
  }
  if (unfinished.length > 0) throw new Error(`More may go: only a part was judged of partition ${unfinished.join(", ")}.`);
}

/** What the topic's cleanup policies would take away now, or with other configs. */
export function cleanupTab(cluster, name) {
  const state = h("div", { role: "status" });
  const table = new Table([
    { title: "Partition", value: (row) => row.partition, isNumber: true },
    { title: "Policy", value: (row) => row.name },
    { title: "Records", value: (row) => row.recordCount, isNumber: true },
    { title: "Size", value: (row) => row.byteCount, cell: (row) => bytes(row.byteCount), isNumber: true },
    { title: "From", value: (row) => row.oldestTimestamp, cell: (row) => time(row.oldestTimestamp) },
    { title: "To", value: (row) => row.newestTimestamp, cell: (row) => time(row.newestTimestamp) },
    { title: "Why", value: (row) => row.samples[0]?.reason ?? "" },
  ], { empty: "The policies would take nothing away.", filter: false });
  const tried = h("input", { placeholder: "retention.ms=3600000", "aria-label": "Configs to try" });
  let turn = 0;

  async function plan() {
    const mine = ++turn;
    const configs = tried.value.split(/,?\s+|,(?=[^,=\s]+=)/).filter(Boolean).map((pair) => ({ name: pair.split("=")[0], value: pair.split("=").slice(1).join("=") }));
    const rows = [];
    state.replaceChildren(note("Looking through the log…"));
    table.element.hidden = true;
    try {
      for await (const found of removals(cluster, name, configs)) {
        if (mine !== turn) return;
        rows.push(...found);
        table.rows = rows;
        table.element.hidden = rows.length === 0;
      }
      table.element.hidden = false;
      state.replaceChildren();
    } catch (error) {
      if (mine === turn) state.replaceChildren(note(error.message, "bad"));
    }
  }

  const form = h("form.bar", { onsubmit: (event) => (event.preventDefault(), plan()) }, "What would go with", tried, h("button", {}, "Try"));
  return { element: h("div", {}, form, state, table.element), refresh: async () => turn === 0 && plan() };
}

/** Why a record is where it is, and what becomes of it. */
export async function explain(cluster, topic, partition, leader, offset) {
  const answer = await cluster.ask("ExplainCleanup", { topicName: topic, partitionIndex: partition, offset, configs: [] }, leader);
  const fates = answer.policies.map((policy) => {
    const when = policy.timestamp >= 0 ? ` ${time(policy.timestamp)}` : "";
    const what = policy.isRemoved ? `takes it away${when}` : policy.isKnown ? "keeps it" : "cannot say";
    return `${policy.name} ${what}${policy.reason ? `: ${policy.reason}` : ""}`;
  });
  return [answer.placement, ...(fates.length > 0 ? fates : ["No policy takes anything away here."])].filter(Boolean).join("\n");
}
