import { removals } from "./cleanup.js";
import { checked } from "./protocol.js";
import { bytes, duration, h, note, number, propose } from "./view.js";

const SOURCES = { 1: "set here", 2: "set for the broker", 3: "set for all brokers", 4: "server.properties", 5: "default", 8: "set here" };
const SET = 0, REMOVE = 1;

/** A duration or a size as people say it. */
function inWords({ name, value }) {
  const say = name.endsWith(".ms") ? duration : name.endsWith(".bytes") ? bytes : null;
  const count = Number(value);
  if (!say || !(count > 0 || count === -1)) return "";
  return ` · ${count < 0 || count > Number.MAX_SAFE_INTEGER ? "no limit" : say(count)}`;
}

/** What holds where nothing is set `here`. It may be said in another unit. */
function inherited({ synonyms }, here) {
  const { name, value } = synonyms.find((one) => one.source !== here && one.value !== null) ?? {};
  const unit = { hours: 36e5, minutes: 6e4 }[name?.split(".").at(-1)];
  return unit && value > 0 ? String(value * unit) : value;
}

/** What is set for a topic or a broker, where that comes from, and what it does. */
export function configsTab(cluster, name) {
  const isTopic = typeof name === "string";
  const here = isTopic ? 1 : 2;
  const [list, filter] = [h("div"), h("input", { type: "search", placeholder: "Filter", "aria-label": "Filter", oninput: () => show() })];
  const resource = { resourceType: isTopic ? 2 : 4, resourceName: String(name) };
  const done = h("output");
  let configs = null;

  /** Records do not come back when a config is set back. */
  async function loss(config) {
    if (config.name.startsWith("max.connections")) return note("Too few keep everybody out, this console included.", "warn");
    if (config.name === "min.insync.replicas") return note("Partitions with fewer replicas in sync refuse acks=all.", "warn");
    if (config.name.startsWith("unclean")) return note("With true, a replica that lacks records may lead; those are lost.", "warn");
    if (!/retention|clean|compact|segment|roll/.test(config.name)) return null;
    try {
      if (!isTopic) throw new Error("It holds on this broker alone, for every topic that does not say otherwise.");
      if (config.value === undefined) throw new Error("The default is not known, or the brokers differ in it.");
      const all = (await Array.fromAsync(removals(cluster, name, [config]))).flat();
      const sum = (field) => all.reduce((total, one) => total + one[field], 0);
      const now = all.length === 0 ? "nothing at once" : `${number(sum("recordCount"))} records (${bytes(sum("byteCount"))})`;
      return note(`Cleaning will then take away ${now}. More may go with the very next record: compaction and limits of size `
        + "do not count the segment that is being written to until it is closed.", "warn");
    } catch (error) {
      return note(`Records may be deleted by this; how many cannot be told. ${error.message}`, "warn");
    }
  }

  async function plan(config, operation, value) {
    const ask = async (validateOnly) => {
      const { responses: [answer] } = await cluster.ask("IncrementalAlterConfigs", {
        resources: [{ ...resource, configs: [{ name: config.name, configOperation: operation, value }] }], validateOnly,
      }, isTopic ? undefined : name);
      checked(answer);
    };
    await ask(true);
    // Each broker cleans its replicas by its own default.
    const nodes = value !== null ? [] : isTopic ? cluster.brokers.map((one) => one.nodeId) : [name];
    const defaults = new Set(await Promise.all(nodes.map(async (node) =>
      inherited((await cluster.configs(resource, node)).find((one) => one.name === config.name), here))));
    const next = { name: config.name, value: value ?? (defaults.size === 1 ? [...defaults][0] : undefined) };
    const words = (one) => (one.value ?? "the default") + inWords(one);
    return [[h("p", {}, `${words(config)} → ${words(next)}, at once.`), await loss(next)], async () => {
      const values = (all) => JSON.stringify(all.map((one) => [one.name, one.value]).sort());
      if (values(await cluster.configs(resource)) !== values(configs)) throw new Error("Somebody has changed the configs meanwhile: reload.");
      await ask(false);
      configs = null;
      await refresh();
      done.replaceChildren(note(`${config.name} is changed.`, "good"));
      filter.focus();
    }];
  }

  function editor(config) {
    const input = h("input", { value: config.value ?? "", "aria-label": config.name, disabled: cluster.facts.readOnly || config.readOnly });
    const answer = h("output");
    const run = (operation, value) => () => propose(answer, () => plan(config, operation, value()));
    input.addEventListener("input", () => answer.replaceChildren());
    input.addEventListener("keydown", (event) => event.key === "Enter" && run(SET, () => input.value)());
    return h("details.record", {},
      h("summary", {}, h("strong", {}, config.name),
        h("span", {}, config.isSensitive ? "…" : config.value || "–", h("span.muted", {}, inWords(config))),
        h("span.muted", {}, SOURCES[config.configSource] ?? "")),
      h("pre", {}, config.documentation ?? "", "\n\n", h("span.bar", {}, input,
        !input.disabled && h("button.main", { type: "button", onclick: run(SET, () => input.value) }, "Set"),
        !input.disabled && config.configSource === here && h("button", { type: "button", onclick: run(REMOVE, () => null) }, "Back to the default")), answer));
  }

  function show() {
    const wanted = (configs ?? []).filter((config) => config.name.includes(filter.value.trim()));
    wanted.sort((a, b) => (a.configSource === here ? 0 : 1) - (b.configSource === here ? 0 : 1) || a.name.localeCompare(b.name));
    list.replaceChildren(...wanted.map(editor));
  }

  async function refresh() {
    // Whoever is typing is not disturbed.
    if (configs) return;
    configs = await cluster.configs(resource);
    show();
  }
  return { element: h("div", {}, h("p.bar", {}, filter), done, list), refresh };
}
