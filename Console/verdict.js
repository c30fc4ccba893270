import { age, number, place, some } from "./view.js";

/** Consumers commit every five seconds as a rule. */
const PATIENCE = 10_000;

const sum = (parts, name) => parts.reduce((total, part) => total + (part[name] ?? 0), 0);
/** Null where a part of it is not known. */
export const lagOf = (parts) => (parts.some((part) => part.lag === null) ? null : sum(parts, "lag"));
const rate = (count, milliseconds) => number(Number(((count * 1000) / milliseconds).toPrecision(2)));

/** Adds where a group is now to what was seen of it: {line: [[milliseconds, lag, committed]], waits: {place: [offset, since]}}. */
function remember({ groups }, id, parts) {
  const [now, { line, waits }] = [Date.now(), groups.get(id) ?? { line: [], waits: {} }];
  line.push([now, sum(parts, "lag"), sum(parts, "offset")]);
  if (line.length > 400) line.shift();
  const seen = { line, waits: Object.fromEntries(parts.filter((part) => part.lag > 0).map(({ topic, partition, offset }) => {
    const before = waits[place(topic, partition)];
    return [place(topic, partition), before?.[0] === offset ? before : [offset, now]];
  })) };
  groups.set(id, seen);
  return seen;
}

/**
 * Whether a group gets on, and why: [kind, word, reason].
 *
 * `read` has the places that its members read, where that is known.
 */
export function judge(seen, { id, state, parts }, read = state === "Empty" ? new Set() : null) {
  const { line, waits } = remember(seen, id, parts);
  const [now, lag, committed] = line.at(-1);
  const before = line.findLast(([at]) => at <= now - 3 * PATIENCE) ?? line[0];
  const time = now - before[0];
  if (parts.length === 0) return ["muted", "unknown", "has committed nothing yet"];
  const where = (isSo) => some(parts.filter(isSo).map(({ topic, partition }) => place(topic, partition)));
  const [unknown, ahead] = [where((part) => part.lag === null), where((part) => part.offset > part.end)];
  const deleted = where((part) => part.lag > 0 && part.offset !== null && part.offset < part.start);
  if (unknown) return ["bad", "unknown", `no leader answers for ${unknown}`];
  if (ahead) return ["bad", "out of range", `has committed offsets behind the end of ${ahead}`];
  if (deleted) return ["bad", "overtaken", `records of ${deleted} were deleted before it read them`];
  if (lag === 0) return ["good", "caught up", ""];
  if (state === "Empty" && committed <= before[2]) return ["bad", "stalled", "has no members"];

  const stuck = Object.entries(waits).filter(([, [, since]]) => now - since >= PATIENCE);
  const unread = stuck.map(([name]) => name).filter((name) => read && !read.has(name));
  if (unread.length > 0) return ["bad", "stalled", `no member reads ${some(unread)}`];
  if (stuck.length > 0) {
    const only = stuck.length < parts.length ? ` in ${some(stuck.map(([name]) => name))}` : "";
    const since = Math.max(...stuck.map(([, [, since]]) => since));
    return ["bad", "stalled", `is connected, but has committed nothing${only} for at least ${age(since)}`];
  }
  // Who has just been moved back does not read backwards.
  if (time < PATIENCE || committed < before[2]) return ["muted", "…", "is being watched for some seconds"];
  const come = lag + committed - before[1] - before[2];
  const rates = `${rate(come, time)} records/s come and ${rate(committed - before[2], time)}/s are read`;
  if (lag <= (come / time) * PATIENCE) return ["good", "keeps up", rates];
  return lag <= before[1] ? ["good", "catching up", rates] : ["warn", "falling behind", `commits, but ${rates}`];
}
