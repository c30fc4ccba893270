import { salt } from "./cluster.js";
import { checked } from "./protocol.js";
import { Table, h, note, propose, uuid } from "./view.js";

const OPERATIONS = ["unknown", "any", "all", "read", "write", "create", "delete", "alter", "describe", "cluster action",
  "describe configs", "alter configs", "idempotent write", "create tokens", "describe tokens", "two-phase commit"];
const RESOURCES = ["unknown", "any", "topic", "group", "cluster", "transactional id", "delegation token", "user"];
const [ANY, LITERAL, PREFIXED, DENIED, ALLOWED] = [1, 3, 4, 2, 3];
const SCRAM = { 1: "SHA-256", 2: "SHA-512" };
const ITERATIONS = 4096;

const NOT_HEEDED = "The brokers heed no ACLs, so none holds anybody back. To change that, start them with authorizer=acl, and with "
  + "super.users, who may do everything and give others their rights here.";
const NO_RULES = "There are no ACLs. So only super users may do anything, unless allow.everyone.if.no.acl.found is set: add what "
  + "others may do.";
const withoutUsers = ({ mechanisms }) => (mechanisms.length > 0
  ? "Nobody has a password here, so nobody can log in by SCRAM: set the first one."
  : "Nobody has a password here, and clients need none. To have them log in, set passwords, and make the listener SASL_SSL.");

const options = (names, from) => names.slice(from).map((name, index) => h("option", { value: `${index + from}` }, name));
const field = (label, attributes = {}) => h("input", { "aria-label": label, placeholder: label, ...attributes });
const choice = (label, options) => h("select", { "aria-label": label }, options);

/** Who may do what, and who can log in. */
export function accessPage(cluster) {
  const [rules, users, answer] = [h("div"), h("div"), h("output")];
  const mayChange = !cluster.facts.readOnly;
  const remover = (remove, what) => h("button", { type: "button", "aria-label": `Remove ${what}`,
    onclick: () => propose(answer, async () => [note(`${what} will be removed, at once on all brokers.`, "warn"), () => make(remove)]) }, "Remove");
  const table = new Table([
    { title: "Principal", value: (row) => row.principal },
    { title: "May", value: (row) => row.permission, cell: (row) => h(`span.${row.permission === "allowed" ? "good" : "bad"}`, {}, row.permission) },
    { title: "Operation", value: (row) => row.operation },
    { title: "Resource", value: (row) => row.resource },
    { title: "Name", value: (row) => row.name },
    { title: "From", value: (row) => row.host },
    ...(mayChange ? [{ title: "", value: () => "", cell: (row) => remover(row.remove,
      `${row.principal} ${row.permission} ${row.operation} ${row.resource} ${row.name} from ${row.host}`) }] : []),
  ]);
  const newRule = mayChange ? ruleForm() : h("div");

  async function make(change) {
    (await change()).forEach(checked);
    await refresh();
  }

  /** Makes a change, and shows what has become of it. */
  async function run(change) {
    answer.replaceChildren(await make(change).then(() => note("Done.", "good"), (error) => note(error.message, "bad")));
  }

  function ruleForm() {
    const [principal, name, host] = [field("Principal", { value: "User:", required: true }), field("Name", { required: true, placeholder: "Name, or prefix*" }),
      field("From", { value: "*" })];
    const may = choice("May", [h("option", { value: `${ALLOWED}` }, "may"), h("option", { value: `${DENIED}` }, "may not")]);
    const [operation, resource] = [choice("Operation", options(OPERATIONS, 2)), choice("Resource", options(RESOURCES, 2))];
    const isPrefix = () => /.\*$/.test(name.value);
    const add = async () => (await cluster.ask("CreateAcls", { creations: [{
      resourceType: Number(resource.value), resourceName: isPrefix() ? name.value.slice(0, -1) : name.value,
      resourcePatternType: isPrefix() ? PREFIXED : LITERAL,
      principal: principal.value, host: host.value, operation: Number(operation.value), permissionType: Number(may.value),
    }] })).results;
    return h("form.bar", { onsubmit: (event) => { event.preventDefault(); run(add); } }, principal, may, operation, resource, name,
      host, h("button.main", {}, "Add"));
  }

  function userForm() {
    const [user, password] = [field("User", { required: true }), field("Password", { type: "password", required: true, autocomplete: "new-password" })];
    const set = async () => {
      const results = [];
      // For each mechanism, or the old password would still do for one; a request may name a user once.
      for (const [mechanism, hash] of Object.entries(SCRAM)) {
        // Text: some clients take no other salt.
        const random = new TextEncoder().encode(uuid(crypto.getRandomValues(new Uint8Array(18))));
        results.push(...(await cluster.ask("AlterUserScramCredentials", { deletions: [], upsertions: [{
          name: user.value, mechanism, iterations: ITERATIONS, salt: random, saltedPassword: await salt(password.value, hash, random, ITERATIONS),
        }] })).results);
      }
      // A broker may have been assembled with only one of them (UNSUPPORTED_SASL_MECHANISM).
      const served = results.filter(({ errorCode }) => errorCode !== 33);
      return served.length > 0 ? served : results;
    };
    return h("form.bar", { onsubmit: (event) => { event.preventDefault(); run(set); } }, user, password, h("button.main", {}, "Set password"));
  }

  async function refresh() {
    const logins = await cluster.ask("DescribeUserScramCredentials", { users: null });
    const people = logins.results.map(({ user, credentialInfos }) => h("li", {}, user, " ", mayChange && remover(async () =>
      (await Promise.all(credentialInfos.map(({ mechanism }) =>
        cluster.ask("AlterUserScramCredentials", { upsertions: [], deletions: [{ name: user, mechanism }] })))).flatMap((one) => one.results), user)));
    users.replaceChildren(people.length > 0 ? h("ul", {}, people) : note(withoutUsers(cluster.facts)));
    const { resources } = await cluster.ask("DescribeAcls", {
      resourceTypeFilter: ANY, resourceNameFilter: null, patternTypeFilter: ANY, principalFilter: null, hostFilter: null,
      operation: ANY, permissionType: ANY,
    }).catch((error) => {
      if (error.code !== "SECURITY_DISABLED") throw error;
      return { resources: null };
    });
    newRule.hidden = !resources;
    rules.replaceChildren(resources?.length > 0 ? table.element : note(resources ? NO_RULES : NOT_HEEDED));
    table.rows = (resources ?? []).flatMap((resource) => resource.acls.map((acl) => ({
      principal: acl.principal, permission: acl.permissionType === ALLOWED ? "allowed" : "denied", operation: OPERATIONS[acl.operation],
      resource: RESOURCES[resource.resourceType], name: resource.resourceName + (resource.patternType === PREFIXED ? "*" : ""), host: acl.host,
      remove: async () => (await cluster.ask("DeleteAcls", { filters: [{
        resourceTypeFilter: resource.resourceType, resourceNameFilter: resource.resourceName, patternTypeFilter: resource.patternType,
        principalFilter: acl.principal, hostFilter: acl.host, operation: acl.operation, permissionType: acl.permissionType,
      }] })).filterResults,
    })));
  }
  return { element: h("div", {}, h("h1", {}, "Access"), rules, newRule, answer,
    h("h2", {}, "Users with a password in the cluster"), users, mayChange && userForm()), refresh, isStill: true };
}
