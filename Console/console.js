import { accessPage } from "./access.js";
import { Cluster } from "./cluster.js";
import { groupPage, groupsPage } from "./groups.js";
import { brokerPage, overviewPage } from "./overview.js";
import { pluginsPage } from "./plugins.js";
import { learn } from "./protocol.js";
import { quotasPage } from "./quotas.js";
import { recall } from "./seen.js";
import { topicPage, topicsPage } from "./topics.js";
import { transactionsPage } from "./transactions.js";
import { h, note, time } from "./view.js";

const REFRESH = 3000;
const main = document.querySelector("main");
const pages = { "": ["Overview", overviewPage, brokerPage], topics: ["Topics", topicsPage, topicPage], groups: ["Groups", groupsPage, groupPage],
  transactions: ["Transactions", transactionsPage], access: ["Access", accessPage], quotas: ["Quotas", quotasPage],
  plugins: ["Plug-ins", pluginsPage] };
let cluster;
let turn = 0;

function decoded(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Shows what the address names, and looks again from time to time for as long as it is looked at. */
async function show() {
  const mine = ++turn;
  const [name, ...rest] = location.hash.replace(/^#\/?/, "").split("/").map(decoded);
  const [title, list, detail] = pages[Object.hasOwn(pages, name) ? name : ""];
  for (const link of document.querySelectorAll("nav a")) {
    link.toggleAttribute("aria-current", link.dataset.page === name);
    if (link.dataset.page === name) link.setAttribute("aria-current", "page");
  }
  document.title = `${rest[0] ?? title} – broker`;
  const page = rest[0] && detail ? detail(cluster, ...rest) : list(cluster, ...rest);
  const problem = h("div");
  main.replaceChildren(problem, page.element);
  main.focus({ preventScroll: true });
  scrollTo(0, 0);
  let age = "";
  // A screen reader would say it again each time.
  const tell = (text, kind) => problem.textContent === text || problem.replaceChildren(text && note(text, kind));
  while (mine === turn) {
    const slow = setTimeout(() => problem.textContent || tell(`Waiting for the brokers.${age}`, "warn"), REFRESH);
    try {
      if (!document.hidden) {
        cluster.doubts.clear();
        await page.refresh();
        age = ` What is shown is of ${time(Date.now()).slice(11, 19)}.`;
        tell([...cluster.doubts].join(" "), "bad");
      }
    } catch (error) {
      tell(error.message + age, "bad");
    }
    clearTimeout(slow);
    if (page.isStill) return;
    await new Promise((resolve) => setTimeout(resolve, REFRESH));
  }
}

/** Asks for some words, and goes on when `check` takes them. */
function ask(title, fields, check) {
  return new Promise((resolve) => {
    const problem = h("div");
    const inputs = fields.map(([name, label, type]) => h("input", { name, type, required: true, "aria-label": label }));
    const form = h("form.tall", {
      onsubmit: async (event) => {
        event.preventDefault();
        try {
          const values = Object.fromEntries(inputs.map((input) => [input.name, input.value]));
          resolve(await check(values));
        } catch (error) {
          problem.replaceChildren(note(error.message, "bad"));
        }
      },
    }, h("h1", {}, title), problem, fields.map(([, label], index) => h("label", {}, label, inputs[index])), h("button.main", {}, "Go on"));
    main.replaceChildren(form);
    inputs[0].focus();
  });
}

async function getFacts(token) {
  const answer = await fetch("/console/facts", { headers: token ? { Authorization: `Bearer ${token}` } : {} });
  if (!answer.ok) throw new Error(await answer.text());
  return answer.json();
}

async function enter(facts, token, login) {
  const cluster = new Cluster(facts, token, login);
  const { clusterId } = await cluster.ask("DescribeCluster");
  document.querySelector("#cluster").textContent = clusterId;
  cluster.seen = recall(clusterId);
  return cluster;
}

async function begin() {
  let token = sessionStorage.getItem("token");
  let [protocol, facts] = await Promise.all([
    fetch("/console/protocol.txt").then((answer) => answer.text()), getFacts(token).catch(() => null)]);
  learn(protocol);
  facts ??= await ask("This broker wants to see its http.token", [["token", "Token", "password"]], async (values) => {
    token = values.token;
    const facts = await getFacts(token);
    sessionStorage.setItem("token", token);
    return facts;
  });
  const fields = [["user", "User", "text"], ["password", "Password", "password"]];
  cluster = facts.mechanisms.length === 0
    ? await enter(facts, token)
    : await ask("Log in", fields, (login) => enter(facts, token, login));
  document.querySelector("nav").replaceChildren(
    ...Object.entries(pages).map(([name, [title]]) => h("a", { href: `#/${name}`, "data-page": name }, title)));
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions();
  document.querySelector("#state").textContent = `${facts.readOnly ? "read-only, " : ""}times in ${timeZone}`;
  addEventListener("hashchange", show);
  show();
}

begin().catch((error) => main.replaceChildren(note(error.message, "bad")));
