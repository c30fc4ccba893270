import { KafkaError, assignment, checked, sliced } from "./protocol.js";
import { judge, lagOf } from "./verdict.js";
import { Table, chart, facts, h, link, note, number, place, propose } from "./view.js";

const OFFSETS = "__consumer_offsets";
const verdict = ([kind, word, reason]) => [h(`span.${kind}`, {}, word), reason && ` – ${reason}`];

/** All groups: [{id, state, type, node, parts}]. */
async function everyGroup(cluster) {
  const lists = await cluster.everywhere("ListGroups", { statesFilter: [], typesFilter: [] });
  const found = await Promise.all(lists.map(async ([node, { groups }]) => {
    const parts = new Map();
    for (const ids of sliced(groups.map((group) => group.groupId))) {
      for (const [id, found] of await cluster.progress(ids, node, await members(cluster, ids, node))) parts.set(id, found);
    }
    return groups.map((group) => ({
      id: group.groupId, state: group.groupState, type: group.groupType || "classic", node, parts: parts.get(group.groupId) ?? [],
    }));
  }));
  const { partitions } = await cluster.topics([OFFSETS]).then((topics) => topics.get(OFFSETS), () => ({ partitions: [] }));
  if (partitions.some((one) => one.leaderId < 0)) cluster.doubts.add(`Groups may be missing here: partitions of ${OFFSETS} have no leader.`);
  return found.flat();
}

/** The groups that read a topic. */
export function readersTab(cluster, topic) {
  const table = new Table([
    { title: "Group", value: (row) => row.id, cell: (row) => link(row.id, "groups", row.id) },
    { title: "State", value: (row) => row.state },
    { title: "Lag here", value: (row) => row.lag, isNumber: true },
  ], { empty: "No group has read this topic." });
  async function refresh() {
    const groups = (await everyGroup(cluster)).map((group) => ({ ...group, parts: group.parts.filter((part) => part.topic === topic) }));
    table.rows = groups.filter((group) => group.parts.length > 0).map((group) => ({ ...group, lag: lagOf(group.parts) }));
  }
  return { element: table.element, refresh };
}

export function groupsPage(cluster) {
  const table = new Table([
    { title: "Group", value: (row) => row.id, cell: (row) => link(row.id, "groups", row.id) },
    { title: "Lag", value: (row) => row.lag, isNumber: true },
    { title: "Verdict", value: (row) => row.verdict.slice(1).join(" "), cell: (row) => verdict(row.verdict) },
    { title: "State", value: (row) => row.state },
    { title: "Type", value: (row) => row.type },
    { title: "Coordinator", value: (row) => row.node, isNumber: true },
  ], { empty: "There are no groups. One begins with its first member or commit." });
  async function refresh() {
    table.rows = (await everyGroup(cluster)).map((group) => ({
      ...group, lag: lagOf(group.parts), verdict: judge(cluster.seen, group),
    }));
  }
  return { element: h("div", {}, h("h1", {}, "Groups"), table.element), refresh };
}

/** The states of groups and who is in them: Map(group → {state, people} or {error}); `has` is [[topic, partitions]]. */
async function members(cluster, ids, node) {
  const found = new Map();
  const add = ({ groupId, groupState, members }, has) => found.set(groupId, { state: groupState, people: members.map((member) => ({
    id: member.groupInstanceId ?? member.instanceId ?? member.memberId, client: member.clientId, host: member.clientHost, has: has(member),
  })) });
  for (const group of (await cluster.ask("DescribeGroups", { groups: ids }, node)).groups) {
    if (group.groupState === "Dead" || group.errorCode) continue;
    add(group, (member) => (group.protocolType === "consumer" ? Object.entries(assignment(member.memberAssignment)) : []));
  }
  const groupIds = ids.filter((id) => !found.has(id));
  for (const group of groupIds.length > 0 ? (await cluster.ask("ConsumerGroupDescribe", { groupIds }, node)).groups : []) {
    if (group.errorCode) found.set(group.groupId, { error: new KafkaError(group.errorCode, group.errorMessage) });
    else add(group, (member) => member.assignment.topicPartitions.map((one) => [one.topicName, one.partitions]));
  }
  return found;
}

/** To the records that the group has yet to read in a partition. */
function next({ topic, partition, offset }) {
  const there = link("What waits", "topics", topic, "records", partition, offset ?? 0);
  there.setAttribute("aria-label", `What waits in ${place(topic, partition)}`);
  return there;
}

export function groupPage(cluster, group) {
  const [summary, line, moving] = [h("div"), h("div"), h("div")];
  const parts = new Table([
    { title: "Topic", value: (row) => row.topic, cell: (row) => link(row.topic, "topics", row.topic) },
    { title: "Partition", value: (row) => row.partition, isNumber: true },
    { title: "Lag", value: (row) => row.lag, isNumber: true },
    { title: "", value: () => "", cell: (row) => row.lag > 0 && next(row) },
    { title: "Committed", value: (row) => row.offset, isNumber: true },
    { title: "End", value: (row) => row.end, isNumber: true },
  ], { empty: "The group has committed nothing.", order: [2, -1] });
  const crew = new Table([
    { title: "Member", value: (row) => row.id }, { title: "Client", value: (row) => row.client },
    { title: "Host", value: (row) => row.host },
    { title: "Has", value: (row) => row.has.map(([topic, partitions]) => `${topic}: ${partitions.join(", ")}`).join("; ") },
  ], { empty: "The group has no members.", filter: false });
  let now = [];

  async function refresh() {
    const node = await cluster.coordinator(group);
    const described = await members(cluster, [group], node);
    const { state, people, error } = described.get(group);
    if (error) throw error;
    now = (await cluster.progress([group], node, described)).get(group);
    const read = new Set(people.flatMap(({ has }) => has.flatMap(([topic, partitions]) => partitions.map((one) => place(topic, one)))));
    const judged = judge(cluster.seen, { id: group, state, parts: now }, read);
    summary.replaceChildren(facts({
      State: state, Members: number(people.length), Lag: number(lagOf(now)), Verdict: h("span", {}, verdict(judged)), Coordinator: number(node),
    }));
    const { line: seen } = cluster.seen.groups.get(group);
    if (seen.length > 1) line.replaceChildren(chart(seen, "Lag as this tab has seen it"));
    parts.rows = now;
    crew.rows = people;
    moving.hidden = state !== "Empty" || cluster.facts.readOnly;
  }

  moving.append(mover(cluster, group, () => now));
  return { element: h("div", {}, h("h1", {}, group), summary, line, parts.element, moving, h("h2", {}, "Members"), crew.element), refresh };
}

const positions = (parts) => parts.map((part) => `${place(part.topic, part.partition)} ${part.offset}`).sort().join();

/** Lets a group without members read again, or leave out. */
function mover(cluster, group, current) {
  const goal = h("select", { "aria-label": "Where to" }, [["-2", "the beginning"], ["-1", "the end"], ["time", "the first record since"]].map(
    ([value, text]) => h("option", { value }, text)));
  const since = h("input", { type: "datetime-local", step: "any", "aria-label": "Time", hidden: true });
  const preview = h("div");
  goal.addEventListener("change", () => (since.hidden = goal.value !== "time"));

  async function plan() {
    const names = [...new Set(current().map((part) => part.topic))];
    const topics = [...(await cluster.topics(names)).values()];
    const time = goal.value === "time" ? new Date(since.value).getTime() : Number(goal.value);
    if (Number.isNaN(time)) throw new Error("Say since when.");
    const [found, ends] = await Promise.all([cluster.offsets(topics, time), cluster.offsets(topics, -1)]);
    return current().map((part) => {
      const to = found.get(part.topic)?.get(part.partition);
      const end = ends.get(part.topic)?.get(part.partition);
      if (to === undefined || end === undefined) throw new Error(`No leader answers for ${place(part.topic, part.partition)}; try again.`);
      // Behind the last record there is nothing to find.
      return { ...part, to: to < 0 ? end : to };
    }).filter((part) => part.to !== part.offset);
  }

  async function apply(moves, before) {
    const now = (await cluster.progress([group], await cluster.coordinator(group))).get(group);
    if (positions(now) !== before) throw new Error("The group has moved meanwhile; look again.");
    const topics = Map.groupBy(moves, (move) => move.topic);
    const answer = await cluster.ask("OffsetCommit", {
      groupId: group, generationIdOrMemberEpoch: -1, memberId: "", topics: [...topics].map(([name, moves]) => ({
        name, partitions: moves.map((move) => ({ partitionIndex: move.partition, committedOffset: move.to, committedMetadata: "" })),
      })),
    }, await cluster.coordinator(group));
    answer.topics.flatMap((topic) => topic.partitions).forEach(checked);
  }

  const show = () => propose(preview, async () => {
    const [before, moves] = [positions(current()), await plan()];
    if (moves.length === 0) return [note("Nothing would change.")];
    const lines = [...Map.groupBy(moves, (move) => move.topic)].map(([topic, some]) => {
      const count = (sign) => number(some.reduce((total, move) => total + Math.max(0, sign * (move.to - (move.offset ?? move.start))), 0));
      return h("li", {}, `${topic}: ${count(1)} records are passed over, ${count(-1)} read again`, h("ul", {},
        some.slice(0, 10).map((move) => h("li", {}, `${place(topic, move.partition)}: ${number(move.offset)} → ${number(move.to)}`)),
        some.length > 10 && h("li", {}, `and ${number(some.length - 10)} more`)));
    });
    return [h("ul", {}, lines), () => apply(moves, before)];
  });

  return h("details", { oninput: () => preview.replaceChildren() }, h("summary", {}, "Move the group"),
    h("p.bar", {}, "to", goal, since, h("button", { type: "button", onclick: show }, "Show what would change")), preview);
}
