import { sliced } from "./protocol.js";
import { Table, h, note, number, propose, time } from "./view.js";

/** Transactions that are open or known, on every coordinator. */
export function transactionsPage(cluster) {
  const answer = h("output");
  const table = new Table([
    { title: "Transactional id", value: (row) => row.transactionalId },
    { title: "State", value: (row) => row.transactionState },
    { title: "Producer", value: (row) => row.producerId, isNumber: true },
    { title: "Open since", value: (row) => row.since, cell: (row) => (row.since < 0 ? "–" : `${time(row.since)} (${number(Math.round((Date.now() - row.since) / 1000))} s)`) },
    { title: "Holds back readers of", value: (row) => row.places },
    { title: "Coordinator", value: (row) => row.node, isNumber: true },
    ...(cluster.facts.readOnly ? [] : [{ title: "", value: () => "", cell: (row) => row.since >= 0
      && h("button", { type: "button", "aria-label": `Abort ${row.transactionalId}`, onclick: () => abort(row) }, "Abort") }]),
  ], { empty: "There are no transactions." });

  /** Whoever takes over a transactional id ends what its producer has left open, and shuts that one out. */
  const abort = ({ transactionalId, node, since }) => propose(answer, async () => [
    note(`What ${transactionalId} has written in its open transaction is given up, and its producer has to start anew.`, "warn"),
    async () => {
      const { transactionStates: [now] } = await cluster.ask("DescribeTransactions", { transactionalIds: [transactionalId] }, node);
      if (now.transactionState !== "Ongoing" || now.transactionStartTimeMs !== since) throw new Error("That transaction has ended meanwhile.");
      await cluster.ask("InitProducerId", { transactionalId, transactionTimeoutMs: now.transactionTimeoutMs, producerId: -1, producerEpoch: -1 }, node);
      await refresh();
    },
  ]);

  async function refresh() {
    const answers = await cluster.everywhere("ListTransactions", { stateFilters: [], producerIdFilters: [], durationFilter: -1 });
    const rows = answers.flatMap(([node, answer]) => answer.transactionStates.map((state) => ({ ...state, node, since: -1, places: "" })));
    const open = rows.filter((row) => row.transactionState === "Ongoing").slice(0, 500);
    for (const node of new Set(open.map((row) => row.node))) {
      const ids = open.filter((row) => row.node === node).map((row) => row.transactionalId);
      const described = await Promise.all(sliced(ids).map((transactionalIds) => cluster.ask("DescribeTransactions", { transactionalIds }, node)));
      for (const state of described.flatMap((answer) => answer.transactionStates)) {
        const row = rows.find((row) => row.transactionalId === state.transactionalId);
        if (!row) continue;
        row.since = state.transactionStartTimeMs;
        row.places = state.topics.flatMap(({ topic, partitions }) => partitions.map((partition) => `${topic}-${partition}`)).join(", ");
      }
    }
    table.rows = rows;
  }
  return { element: h("div", {}, h("h1", {}, "Transactions"), table.element, answer), refresh };
}
