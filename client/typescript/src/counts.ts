// Counts the items of a queue by their status.
import { matcher } from "./backlog.js";
import { failure, hasCode } from "./errors.js";
import type { Call, Session } from "./session.js";
import type { Answer, Counts } from "./types.js";

export async function readCounts(session: Session, name: string, call: Call): Promise<Counts> {
  const pattern = await patternOfQueue(session, name, call);
  const counts = await countsOf(session, pattern, call);
  if (hasItems(counts)) return counts;
  await refuseNameOfQueue(session, pattern, call);
  session.warnSeldom(`empty ${pattern}`, `no item matches "${pattern}", so all its counts are 0`);
  return counts;
}

/** Throws if the name has items only below it, as that of postTo does. Its caller would take such a queue for empty. */
export async function refuseNameOfQueue(session: Session, name: string, call: Call): Promise<void> {
  const isKey = !name.includes("*") && !name.endsWith("/");
  if (!isKey || hasItems(await countsOf(session, name, call))) return;
  const below = await countsOf(session, `${name}/**`, call).catch((error) => {
    if (!hasCode(error, "undeclared_namespace", "forbidden", "wrong_mode")) throw error;
  });
  if (!below || !hasItems(below)) return;
  throw failure("bad_request", `${name} is a single key, and no item`, `for the items below it, write ${name}/**`, { field: "pattern" });
}

const hasItems = (counts: Counts) => Object.values(counts).some(Boolean);

async function countsOf(session: Session, pattern: string, call: Call): Promise<Counts> {
  const { counts } = await session.send("GET", "queue", { ...call, query: { pattern } });
  const { ready, delayed, blocked, held, parked, done, cancelled = 0 } = counts;
  return { ready, delayed, blocked, held, parked, done, cancelled };
}

/** Turns "emails" and "emails/" into "emails/**", unless the board declares "emails" itself as a key to claim. */
async function patternOfQueue(session: Session, name: string, call: Call): Promise<string> {
  if (name.includes("*")) return name;
  if (name.endsWith("/")) return `${name}**`;
  if (name.includes("/")) return name;
  const { namespaces } = await session.send("GET", "schema", call);
  const isKey = namespaces.some((space: Answer) => space.mode === "leased" && matcher(space.pattern).test(name));
  return isKey ? name : `${name}/**`;
}
