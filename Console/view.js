/** Makes an element. What is shown comes from strangers as a rule, so it only ever becomes text. */
export function h(name, attributes = {}, ...children) {
  const [tag, ...classes] = name.split(".");
  const element = document.createElement(tag || "div");
  if (classes.length > 0) element.className = classes.join(" ");
  for (const [key, value] of Object.entries(attributes)) {
    if (key.startsWith("on")) element.addEventListener(key.slice(2), value);
    else if (key in element && typeof value !== "string") element[key] = value;
    else if (value !== false && value !== null && value !== undefined) element.setAttribute(key, value);
  }
  for (const child of children.flat(Infinity)) if (child !== null && child !== undefined && child !== false) element.append(child);
  return element;
}

export const number = (value) => (value === null || value === undefined ? "–" : value.toLocaleString("en"));

export function bytes(value) {
  if (value === null || value === undefined) return "–";
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let unit = 0;
  for (; value >= 1024 && unit < units.length - 1; unit++) value /= 1024;
  return `${value >= 100 ? Math.round(value) : Math.round(value * 10) / 10} ${units[unit]}`;
}

/** A span of time by its largest unit. */
export function duration(milliseconds) {
  const [size, unit] = [[864e5, "day"], [36e5, "h"], [6e4, "min"], [1000, "s"]].find(([size]) => milliseconds >= size) ?? [1, "ms"];
  const count = Math.round((milliseconds / size) * 10) / 10;
  return `${number(count)} ${unit}${unit === "day" && count !== 1 ? "s" : ""}`;
}

/** In the browser's zone, as times are typed. Records may have numbers there that are no date. */
export function time(milliseconds) {
  const local = new Date(milliseconds - new Date(milliseconds).getTimezoneOffset() * 60_000);
  if (milliseconds === -1) return "–";
  return isNaN(local) ? String(milliseconds) : local.toISOString().replace("T", " ").replace("Z", "");
}

export const place = (topic, partition) => `${topic}-${partition}`;
export const some = (names) => names.slice(0, 3).join(", ") + (names.length > 3 ? ` and ${number(names.length - 3)} more` : "");

export const uuid = (id) =>
  btoa(String.fromCharCode(...id)).replaceAll("+", "-").replaceAll("/", "_").replace(/=+$/, "");

/** For how long something is so, in whole seconds. */
export const age = (since) => duration(Math.floor((Date.now() - since) / 1000) * 1000);

const ROW = 33;
const { compare } = new Intl.Collator("en", { numeric: true });

/**
 * A table of any length: only the rows that can be seen are there.
 *
 * `columns` are {title, value, cell, isNumber}: `value` sorts and is searched, `cell` shows. `order` is the column that sorts at
 * first, and 1, or −1 for the largest first.
 */
export class Table {
  /** Null until it is known whether there are any. */
  #rows = null;
  #shown = [];
  #order;
  #search = "";

  constructor(columns, { empty = "Nothing here.", filter = true, order = [0, 1] } = {}) {
    this.#order = order;
    this.columns = columns;
    this.empty = empty;
    this.body = h("tbody");
    this.head = h("tr", {}, columns.map(({ title, isNumber }, index) =>
      h("th", { class: isNumber ? "number" : null, scope: "col" },
        title && h("button", { type: "button", onclick: () => this.#sort(index) }, title))));
    this.frame = h("div.frame", { tabindex: "0", role: "region", "aria-label": columns[0].title, onscroll: () => this.#draw() },
      h("table", {}, h("thead", {}, this.head), this.body));
    this.count = h("span.muted", { role: "status" });
    this.field = h("input", {
      type: "search", placeholder: "Filter", "aria-label": "Filter", oninput: () => {
        this.#search = this.field.value.toLowerCase();
        this.#arrange();
      },
    });
    this.element = h("section", {}, filter && h("p.bar", {}, this.field, this.count), this.frame);
    new ResizeObserver(() => this.#draw()).observe(this.frame);
  }

  set rows(rows) {
    this.#rows = rows;
    this.#arrange();
  }

  #sort(index) {
    this.#order = [index, this.#order[0] === index ? -this.#order[1] : this.columns[index].isNumber ? -1 : 1];
    this.#arrange();
  }

  #arrange() {
    if (!this.#rows) return;
    const [index, direction] = this.#order;
    const { value } = this.columns[index];
    const matches = (row) => this.columns.some((column) => String(column.value(row)).toLowerCase().includes(this.#search));
    const keyed = (this.#search ? this.#rows.filter(matches) : [...this.#rows]).map((row) => [value(row) ?? -1, row]);
    keyed.sort(([a], [b]) => (typeof a === "string" ? compare(a, b) : a - b) * direction);
    this.#shown = keyed.map(([, row]) => row);
    this.count.textContent = this.#search ? `${number(this.#shown.length)} of ${number(this.#rows.length)}` : number(this.#rows.length);
    [...this.head.children].forEach((cell, at) =>
      cell.setAttribute("aria-sort", at !== index ? "none" : direction > 0 ? "ascending" : "descending"));
    this.#draw();
  }

  #draw() {
    if (!this.#rows) return;
    if (this.#shown.length === 0) {
      return this.body.replaceChildren(h("tr", {}, h("td.muted", { colSpan: this.columns.length }, this.empty)));
    }
    const first = Math.max(0, Math.floor(this.frame.scrollTop / ROW) - 10);
    const last = Math.min(this.#shown.length, first + Math.ceil((this.frame.clientHeight || 800) / ROW) + 30);
    const gap = (rows) => {
      const cell = h("td", { colSpan: this.columns.length });
      cell.style.height = `${rows * ROW}px`;
      return rows > 0 && h("tr.gap", { "aria-hidden": "true" }, cell);
    };
    const controls = () => [...this.body.querySelectorAll("a, button")];
    const where = (control) => `${control.closest("tr").ariaRowIndex} ${control.outerHTML}`;
    const focused = controls().includes(document.activeElement) && where(document.activeElement);
    this.body.parentNode.ariaRowCount = this.#shown.length + 1;
    this.body.replaceChildren(...[
      gap(first),
      ...this.#shown.slice(first, last).map((row, index) => h("tr", { "aria-rowindex": first + index + 2 }, this.columns.map(({ value, cell, isNumber }) =>
        h("td", { class: isNumber ? "number" : null }, cell ? cell(row) : isNumber ? number(value(row)) : value(row))))),
      gap(this.#shown.length - last),
    ].filter(Boolean));
    if (focused) (controls().find((one) => where(one) === focused) ?? this.frame).focus({ preventScroll: true });
  }
}

/** A line over time, from [[milliseconds, value]]. */
export function chart(points, label) {
  const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
  svg.setAttribute("viewBox", "0 0 300 60");
  svg.setAttribute("preserveAspectRatio", "none");
  svg.setAttribute("role", "img");
  svg.setAttribute("aria-label", label);
  const most = Math.max(1, ...points.map(([, value]) => value));
  const [from, to] = [points[0]?.[0] ?? 0, points.at(-1)?.[0] ?? 1];
  const line = document.createElementNS(svg.namespaceURI, "polyline");
  line.setAttribute("points", points.map(([at, value]) =>
    `${((at - from) / Math.max(1, to - from)) * 300},${58 - (value / most) * 56}`).join(" "));
  svg.append(line);
  return h("figure", {}, svg, h("figcaption.muted", {}, `${label}: ${number(points.at(-1)?.[1])}, at most ${number(Math.max(...points.map(([, value]) => value)))} within ${duration(to - from)}`));
}

/** Facts in pairs. */
export const facts = (pairs) =>
  h("dl", {}, Object.entries(pairs).map(([name, value]) => h("div", {}, h("dt", {}, name), h("dd", {}, value))));

export const note = (text, kind = "muted") => h(`p.${kind}`, { role: kind === "bad" ? "alert" : null }, text);

/**
 * Shows in `output` what a change would do, and makes it when that is wanted.
 *
 * `plan` answers [what will happen, a function that does it]; without the second there is nothing to do.
 */
export async function propose(output, plan) {
  const fail = (error) => output.replaceChildren(note(error.message, "bad"));
  const waiting = note("Finding out what would happen…");
  output.replaceChildren(waiting);
  const [what, change] = await plan().catch((error) => [note(error.message, "bad")]);
  // Something else is wanted by now.
  if (waiting.parentNode !== output) return;
  const apply = ({ target }) => {
    target.disabled = true;
    change().then(() => output.replaceChildren(note("Done.", "good")), fail);
  };
  const proposal = h("div", { tabindex: "-1" }, what, change && h("p.bar", {}, h("button.main", { type: "button", onclick: apply }, "Do it"),
    h("button", { type: "button", onclick: () => output.replaceChildren() }, "Leave it")));
  output.replaceChildren(proposal);
  proposal.focus();
}

export const link = (text, ...path) => h("a", { href: `#/${path.map(encodeURIComponent).join("/")}` }, text);
