import { explain } from "./cleanup.js";
import { bytes, h, link, note, number, time, uuid } from "./view.js";

const PAGE = 50;
const MOST = 2000;
const COMMITTED = 1;

/** Bytes as people read them: text, or hexadecimal. What was cut may end within a letter. */
function readable(value, isCut = false) {
  if (value === null) return null;
  try {
    const text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(value, { stream: isCut });
    // Small integers are valid UTF-8, too.
    if (!text.includes("\0")) return text;
  } catch { /* No text. */ }
  return [...value.subarray(0, 512)].map((byte) => byte.toString(16).padStart(2, "0")).join(" ") + (value.length > 512 ? " …" : "");
}

/** JSON in lines. Only the space between its words changes: parsed and written again, large numbers would be others. */
function pretty(text) {
  if (text === null) return "(no value: deletes its key)";
  try {
    JSON.parse(text);
  } catch {
    return text;
  }
  let depth = 0;
  const line = (step) => "\n" + "  ".repeat(Math.min(20, (depth += step)));
  return text.replace(/"(?:[^"\\]|\\.)*"|\[\]|\{\}|[[\]{},:]|\s+/g, (word) => {
    if (word === "[" || word === "{") return word + line(1);
    if (word === "]" || word === "}") return line(-1) + word;
    return word === "," ? word + line(0) : word === ":" ? ": " : word.trim();
  });
}

function show(partition, record, fate) {
  const isCut = record.value !== null && record.value.length < record.valueSize;
  const [key, value] = [readable(record.key), readable(record.value, isCut)];
  return h("details.record", {},
    h("summary", {}, h("span.muted", {}, time(record.timestamp)), h("span.muted", {}, `${partition}:${record.offset}`),
      key !== null && h("strong", {}, key), value === null ? h("span.muted", {}, "deleted") : value.slice(0, 300)),
    h("pre", {}, key !== null && [h("strong", {}, key), "\n\n"], record.headers.map((header) => `${header.name}: ${readable(header.value) ?? ""}\n`), record.headers.length > 0 && "\n",
      isCut ? value : pretty(value), isCut && `\n… ${bytes(record.valueSize)} in all`,
      "\n\n", h("button", { type: "button", onclick: async ({ target }) => target.replaceWith(await fate().catch((error) => error.message)) }, "Why here, and for how long?")));
}

/** The key that most records have, if some share one. */
function most(keys) {
  const [key, count] = [...keys].reduce((a, b) => (b[1] > a[1] ? b : a), [null, 1]);
  return key === null ? "" : `, ${number(count)} with the key ${key.slice(0, 100)}`;
}

/** The records of a topic: the newest first, or those that have some text. */
export function recordsTab(cluster, name, partition = "", offset = "") {
  const [list, held] = [h("div"), h("div")];
  const state = h("span.muted", { role: "status" });
  const progress = h("progress", { hidden: true, max: 1, "aria-label": "Searched" });
  const text = h("input", { type: "search", placeholder: "Text in key, value or header", "aria-label": "Text in key, value or header" });
  const [since, until] = [0, 1].map(() => h("input", { type: "datetime-local", step: "any" }));
  const which = h("select", { "aria-label": "Partition", onchange: () => ((partition = which.value), guarded(begin)) });
  const start = h("input", { type: "number", min: "0", value: offset });
  const live = h("input", { type: "checkbox", checked: true });
  const older = h("button", { type: "button", onclick: () => guarded(lookBack) }, "Older");
  const stop = h("button", { type: "button", hidden: true, onclick: () => (view.isStopped = true) }, "Stop");
  let topic = null;
  /** What is shown. `places` has for each partition where its log begins, the first offset shown, and the one behind the last. */
  let view = null;

  const leader = (index) => topic.partitions[index].leaderId;
  const ask = (index, offset, more) => cluster.ask("SearchRecords", { topicName: name, partitionIndex: index, offset, ...more }, leader(index));
  const chosen = () => topic.partitions.filter((one) => partition === "" || one.partitionIndex === Number(partition));
  const offsets = async (time, isolation) => (await cluster.offsets([{ name, partitions: chosen() }], time, isolation)).get(name);
  const element = (index, record) => show(index, record, () => explain(cluster, name, index, leader(index), record.offset));
  const newestFirst = (found) =>
    found.flat().sort(([, a], [, b]) => b.timestamp - a.timestamp || b.offset - a.offset).map((one) => element(...one));
  const guarded = (work) => work().catch((error) => list.prepend(note(error.message, "bad")));

  /** Finds out who leads now. Answers how far each partition can be read, and whether that is all there is. */
  async function survey() {
    topic = (await cluster.topics([name])).get(name);
    if (which.length !== topic.partitions.length + 1) {
      which.replaceChildren(h("option", { value: "" }, "all partitions"),
        ...topic.partitions.map((one) => h("option", { value: String(one.partitionIndex) }, `partition ${one.partitionIndex}`)));
      which.value = partition;
    }
    // In this order: what comes between the two is held back by nobody.
    const [written, ends] = [await offsets(-1), await offsets(-1, COMMITTED)];
    const hidden = [...ends].reduce((count, [index, end]) => count + Math.max(0, (written.get(index) ?? 0) - end), 0);
    held.replaceChildren(hidden === 0 ? "" : note([`${number(hidden)} records wait behind `, link("open transactions", "transactions"), "."], "warn"));
    return [ends, hidden === 0 && ends.size === chosen().length];
  }

  async function begin() {
    const mine = (view = { places: new Map(), searches: [text, since, until, start].some((field) => field.value !== "") });
    older.hidden = stop.hidden = progress.hidden = true;
    state.textContent = "";
    list.replaceChildren();
    const [ends, isWhole] = await survey();
    const starts = await offsets(-2);
    if (mine !== view) return;
    Object.assign(mine, { id: uuid(topic.topicId), isWhole });
    for (const [index, end] of ends) mine.places.set(index, { start: starts.get(index) ?? 0, first: end, next: end });
    // What has failed is tried, and told, again.
    if (!mine.searches) return lookBack().catch((error) => ((mine.id = null), Promise.reject(error)));
    // The page goes on being refreshed meanwhile.
    guarded(() => search(mine).finally(() => mine === view && (stop.hidden = progress.hidden = true)));
  }

  /** The records of a partition between two offsets, as [[partition, record]]. */
  async function read(index, from, to) {
    const found = [];
    while (from < to) {
      const { records, nextOffset } = await ask(index, from, { maxRecords: to - from });
      found.push(...records.filter((record) => record.offset < to).map((record) => [index, record]));
      from = nextOffset > from ? nextOffset : to;
    }
    return found;
  }

  /** What comes before what is shown. */
  async function lookBack() {
    const [mine, places] = [view, [...view.places]];
    const share = Math.min(PAGE, Math.ceil(MOST / places.filter(([, place]) => place.first > place.start).length));
    const from = (place) => Math.min(place.first, Math.max(place.start, place.first - share));
    older.disabled = true;
    const found = await Promise.all(places.map(([index, place]) => read(index, from(place), place.first))).finally(() => (older.disabled = false));
    if (mine !== view) return;
    for (const [, place] of places) place.first = from(place);
    if (!list.querySelector(".record")) list.replaceChildren();
    for (const record of newestFirst(found)) list.append(record);
    older.hidden = places.every(([, place]) => place.first <= place.start);
    if (list.children.length > 0 || !mine.isWhole) return;
    list.append(note(older.hidden ? "There are no records." : "The newest records were aborted, or cleaned away; there are older ones."));
  }

  /** Looks through everything from the oldest on, some of each partition in turn. */
  async function search(mine) {
    const [fromTimestamp, toTimestamp] = [since, until].map(({ value }) => (value ? new Date(value).getTime() : -1));
    const wanted = { text: text.value, fromTimestamp, toTimestamp };
    const firsts = since.value ? await offsets(wanted.fromTimestamp) : new Map();
    const all = [...mine.places].map(([index, place]) => {
      const first = firsts.get(index) ?? place.start;
      const from = first < 0 ? place.next : Math.min(place.next, Math.max(first, Number(start.value)));
      return { index, from, at: from, end: place.next };
    });
    const sum = (of) => all.reduce((total, one) => total + of(one), 0);
    const [left, keys] = [all.filter((one) => one.at < one.end), new Map()];
    let [seen, hits] = [0, 0];
    while (mine === view && !mine.isStopped && hits < MOST && left.length > 0) {
      stop.hidden = progress.hidden = false;
      const one = left.shift();
      const answer = await ask(one.index, one.at, { ...wanted, maxRecords: Math.min(MOST - hits, 4 * PAGE) });
      if (mine !== view) return;
      one.at = answer.nextOffset > one.at ? answer.nextOffset : one.end;
      if (one.at < one.end) left.push(one);
      seen += answer.seenBytes;
      hits += answer.records.length;
      list.append(...answer.records.map((record) => element(one.index, record)));
      progress.value = sum((one) => one.at - one.from) / Math.max(1, sum((one) => one.end - one.from));
      for (const key of answer.records.map((record) => readable(record.key))) keys.set(key, (keys.get(key) ?? 0) + 1);
      state.textContent = `${number(hits)} found in ${bytes(seen)}${most(keys)}`;
    }
    if (mine !== view) return;
    if (left.length > 0 || !mine.isWhole) list.prepend(note("Not all records were searched: there may be more.", "warn"));
    else if (hits === 0) list.append(note("No record has that."));
  }

  async function refresh() {
    const mine = view;
    if (!mine) return begin();
    const [ends] = await survey();
    if (mine !== view || mine.searches || !live.checked) return;
    // Of more than anybody can read, of a topic made anew and of partitions that were not there, the newest are shown.
    const count = [...ends].reduce((total, [index, end]) => total + end - (mine.places.get(index)?.next ?? -Infinity), 0);
    const room = MOST + PAGE * ends.size - list.children.length;
    if (mine.id !== uuid(topic.topicId) || count > Math.max(0, room)) return begin();
    const news = newestFirst(await Promise.all([...ends].map(([index, end]) => read(index, mine.places.get(index).next, end))));
    for (const [index, end] of ends) mine.places.get(index).next = end;
    if (mine !== view || news.length === 0) return;
    if (!list.querySelector(".record")) list.replaceChildren();
    for (const record of news.reverse()) list.prepend(record);
  }

  const form = h("form.bar", { onsubmit: (event) => (event.preventDefault(), guarded(begin)) }, which,
    h("label", {}, "from offset", start), text, h("label", {}, "since", since), h("label", {}, "until", until),
    h("button.main", {}, "Search"), stop, progress, state, h("label", {}, live, "live"));
  return { element: h("div", {}, form, held, list, h("p", {}, older)), refresh };
}
