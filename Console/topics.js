import { cleanupTab } from "./cleanup.js";
import { configsTab } from "./configs.js";
import { readersTab } from "./groups.js";
import { checked } from "./protocol.js";
import { produceTab } from "./produce.js";
import { recordsTab } from "./records.js";
import { Table, bytes, chart, facts, h, link, number, uuid } from "./view.js";

const sum = (values) => [...values].reduce((a, b) => a + b, 0);
/** Of a topic's partitions, each as large as its largest replica. */
const size = (partitions) => (partitions ? sum([...partitions.values()].map((nodes) => Math.max(...nodes.values()))) : null);

export function topicsPage(cluster) {
  const table = new Table([
    { title: "Topic", value: (row) => row.name,
      cell: (row) => [link(row.name, "topics", row.name), row.refuses && h("span.bad", {}, " refuses acks=all")] },
    { title: "Partitions", value: (row) => row.partitions, isNumber: true },
    { title: "Replicas", value: (row) => row.replicas, isNumber: true },
    { title: "Lack replicas", value: (row) => row.lacking, isNumber: true,
      cell: (row) => (row.lacking > 0 ? h("span.bad", {}, number(row.lacking)) : "0") },
    { title: "Size", value: (row) => row.size, cell: (row) => bytes(row.size), isNumber: true },
    { title: "Grows", value: (row) => row.rate, cell: (row) => (row.rate === null ? "–" : `${bytes(row.rate)}/s`), isNumber: true },
  ], { empty: "There are no topics." });
  const internal = h("input", { type: "checkbox", onchange: () => show() });
  let rows = [];
  let refusing = new Set();
  let before = { at: 0, sizes: new Map() };

  const show = () => (table.rows = rows.filter((row) => internal.checked || !row.isInternal));
  if (cluster.known.size > 0) describe(cluster.known, new Map());

  async function refresh() {
    const topics = await cluster.topics();
    if (rows.length === 0) {
      describe(topics, new Map());
      // The names are on the screen before the sizes of thousands are read, which nothing else gets through.
      await new Promise((done) => requestAnimationFrame(() => setTimeout(done)));
    }
    const sizing = cluster.sizes();
    refusing = await cluster.refusing(topics.values());
    describe(topics, await sizing);
  }

  function describe(topics, sizes) {
    const now = { at: Date.now(), sizes: new Map() };
    rows = [...topics.values()].map((topic) => {
      const bytes = size(sizes.get(topic.name));
      const last = before.sizes.get(topic.name);
      now.sizes.set(topic.name, bytes);
      return {
        name: topic.name, isInternal: topic.isInternal, partitions: topic.partitions.length,
        refuses: topic.partitions.some((one) => refusing.has(one)),
        replicas: Math.max(0, ...topic.partitions.map((one) => one.replicaNodes.length)),
        lacking: topic.partitions.filter((one) => one.isrNodes.length < one.replicaNodes.length).length, size: bytes,
        rate: typeof last !== "number" || bytes === null ? null : Math.max(0, (bytes - last) / ((now.at - before.at) / 1000)),
      };
    });
    before = now;
    show();
  }

  const make = h("form.bar", {
    onsubmit: async (event) => {
      event.preventDefault();
      const { name, partitions } = Object.fromEntries(new FormData(make));
      const problem = make.querySelector("output");
      try {
        const { topics: [made] } = await cluster.ask("CreateTopics", {
          topics: [{ name, numPartitions: Number(partitions) || -1, replicationFactor: -1 }], timeoutMs: 20_000, validateOnly: false,
        });
        checked(made);
        location.hash = `#/topics/${encodeURIComponent(name)}`;
      } catch (error) {
        problem.textContent = error.message;
      }
    },
  }, h("input", { name: "name", placeholder: "New topic", "aria-label": "New topic", required: true }),
  h("input", { name: "partitions", type: "number", min: "1", placeholder: "partitions", "aria-label": "Partitions" }),
  h("button", {}, "Create"), h("output.bad"));
  return { element: h("div", {}, h("h1", {}, "Topics"), !cluster.facts.readOnly && make,
    table.element, h("p", {}, h("label", {}, internal, "show internal topics, too"))), refresh };
}

function partitionsTab(cluster, name) {
  const table = new Table([
    { title: "Partition", value: (row) => row.id, isNumber: true },
    { title: "Leader", value: (row) => row.leader, cell: (row) => (row.leader < 0 ? h("span.bad", {}, "none") : row.leader), isNumber: true },
    { title: "Replicas", value: (row) => row.replicas },
    { title: "In sync", value: (row) => row.isr, cell: (row) => h("span", { class: row.isLacking ? "bad" : null }, row.isr) },
    { title: "Start", value: (row) => row.start, isNumber: true }, { title: "End", value: (row) => row.end, isNumber: true },
    { title: "Size", value: (row) => row.size, isNumber: true,
      cell: (row) => [bytes(row.size), " ", h("meter", { value: row.size / largest, "aria-label": "Share of the largest" })] },
  ], { filter: false });
  const [line, rates] = [h("div"), []];
  let [largest, before] = [1, null];
  async function refresh() {
    const topic = (await cluster.topics([name])).get(name);
    const [starts, ends, sizes] = await Promise.all([
      cluster.offsets([topic], -2), cluster.offsets([topic], -1), cluster.sizes(name, topic.partitions.map((one) => one.partitionIndex))]);
    const now = { at: Date.now(), ends: ends.get(name) };
    if (before) {
      const count = sum([...now.ends].map(([index, end]) => Math.max(0, end - (before.ends.get(index) ?? end))));
      if (rates.push([now.at, Math.round((count * 1000) / (now.at - before.at))]) > 400) rates.shift();
      if (rates.length > 1) line.replaceChildren(chart(rates, "Records/s"));
    }
    before = now;
    largest = [...(sizes.get(name)?.values() ?? [])].reduce((most, nodes) => Math.max(most, ...nodes.values()), 1);
    table.rows = topic.partitions.map((one) => ({
      id: one.partitionIndex, leader: one.leaderId, replicas: one.replicaNodes.join(", "), isr: one.isrNodes.join(", "),
      isLacking: one.isrNodes.length < one.replicaNodes.length, start: starts.get(name).get(one.partitionIndex),
      end: ends.get(name).get(one.partitionIndex), size: Math.max(0, ...(sizes.get(name)?.get(one.partitionIndex)?.values() ?? [])),
    }));
  }
  return { element: h("div", {}, table.element, line), refresh };
}

const tabs = { records: ["Records", recordsTab], partitions: ["Partitions", partitionsTab], configs: ["Configs", configsTab],
  groups: ["Groups", readersTab], cleanup: ["Cleanup", cleanupTab],
  produce: ["Produce", produceTab] };

export function topicPage(cluster, name, tab = "records", ...place) {
  const summary = h("div");
  if (!Object.hasOwn(tabs, tab)) tab = "records";
  const page = tabs[tab][1](cluster, name, ...place);
  async function refresh() {
    const topic = (await cluster.topics([name])).get(name);
    const sizes = await cluster.sizes(name, topic.partitions.map((one) => one.partitionIndex));
    const refusing = await cluster.refusing([topic]);
    summary.replaceChildren(facts({ Partitions: number(topic.partitions.length),
      Replicas: number(topic.partitions[0]?.replicaNodes.length), Size: bytes(size(sizes.get(name))), Id: uuid(topic.topicId) }),
      refusing.size === 0 ? "" : h("p.bad", {}, `Refuses acks=all in ${number(refusing.size)} of ${number(topic.partitions.length)} `
        + "partitions: fewer replicas are in sync there than min.insync.replicas asks for."));
    await page.refresh();
  }
  const links = Object.entries(tabs).filter(([id]) => id !== "produce" || !cluster.facts.readOnly).map(([id, [title]]) => {
    const one = link(title, "topics", name, id);
    if (id === tab) one.setAttribute("aria-current", "page");
    return one;
  });
  return { element: h("div", {}, h("h1", {}, name), summary, h("nav", { "aria-label": "About the topic" }, links), h("br"), page.element), refresh };
}
