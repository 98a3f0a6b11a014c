// Counts the items of a queue by their status.
import { matcher } from "./backlog.js";
import type { Call, Session } from "./session.js";
import type { Answer, Counts } from "./types.js";

export async function readCounts(session: Session, name: string, call: Call): Promise<Counts> {
  const pattern = await patternOfQueue(session, name, call);
  const answer = await session.send("GET", "queue", { ...call, query: { pattern } });
  const { ready, delayed, blocked, held, parked, done, cancelled = 0 } = answer.counts;
  const counts = { ready, delayed, blocked, held, parked, done, cancelled };
  if (!Object.values(counts).some(Boolean)) session.warnSeldom(`empty ${pattern}`, `no item matches "${pattern}", so all its counts are 0`);
  return counts;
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
