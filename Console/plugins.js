import { Table, h, note, number } from "./view.js";

/** The plug-ins that this broker has called, with what came of it. */
export function pluginsPage(cluster) {
  const table = new Table([
    { title: "Kind", value: (row) => row.kind }, { title: "Name", value: (row) => row.name },
    { title: "Calls", value: (row) => row.calls, isNumber: true },
    { title: "Failed", value: (row) => row.errors, isNumber: true, cell: (row) => h("span", { class: row.errors > 0 ? "bad" : null }, number(row.errors)) },
    { title: "Left to the fallback", value: (row) => row.fallbacks, isNumber: true },
    { title: "µs for a call", value: (row) => (row.calls > 0 ? Math.round((row.seconds / row.calls) * 1e7) / 10 : 0), isNumber: true },
  ], { empty: "No plug-in has been called yet." });
  const health = h("div");
  const options = new Table([
    { title: "Option", value: (row) => row.name }, { title: "Value", value: (row) => (row.isSensitive ? "…" : row.value ?? "–") },
    { title: "What it does", value: (row) => row.documentation ?? "", cell: (row) => h("span", { title: row.documentation }, row.documentation) },
  ]);
  const get = (path) => fetch(path, { headers: cluster.token ? { Authorization: `Bearer ${cluster.token}` } : {}, signal: AbortSignal.timeout(8000) });

  async function refresh() {
    const ready = await get("/readyz?verbose");
    if (ready.status === 401) throw new Error(await ready.text());
    const { ok, detail } = (await ready.json()).checks.find((check) => check.name === "plugins");
    health.replaceChildren(ok ? note("All plug-ins work.", "good") : note(detail, "warn"));
    const answer = await get("/metrics");
    const rows = new Map();
    for (const [, measure, kind, name, value] of (await answer.text()).matchAll(
      /^broker_plugin_(\w+)_total\{kind="([^"]*)",name="([^"]*)"\} (\S+)$/gm)) {
      const row = rows.get(kind + name) ?? { kind, name, calls: 0, errors: 0, fallbacks: 0, seconds: 0 };
      row[measure] = Number(value);
      rows.set(kind + name, row);
    }
    table.rows = [...rows.values()];
    const configs = await cluster.configs({ resourceType: 4, resourceName: String(cluster.facts.node) });
    options.rows = configs.filter(({ name }) => cluster.facts.pluginKinds.some((kind) => `${name.replace(/^log\./, "")}.`.startsWith(`${kind}.`)));
  }
  return { element: h("div", {}, h("h1", {}, `Plug-ins of broker ${cluster.facts.node}`), health, table.element,
    h("h2", {}, "Which are chosen, and their options"), note("A topic may have others: see its configs."), options.element), refresh };
}
