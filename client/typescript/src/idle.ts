// Says why a worker gets no job.
import type { Call, Session } from "./session.js";

/** Warns that the worker waits for held items. It names the lease that ends first, whose holder is the likeliest to have died. */
export async function warnOfHolder(session: Session, pattern: string, held: number, call: Call): Promise<void> {
  const { claims } = await session.send("GET", "claims", { ...call, query: { pattern, state: "held", limit: 1000 } });
  const [first] = [...claims].sort((a, b) => (a.expires_in_ms ?? 0) - (b.expires_in_ms ?? 0));
  if (!first) return;
  const others = held > 1 ? `, and for ${held - 1} more` : "";
  const expiry = `if that worker has died, the item is free in ${Math.ceil((first.expires_in_ms ?? 0) / 1000)} s`;
  const fix = "to shorten this wait in future, pass work a lower ttlMs, such as 30_000";
  session.warn(`the worker waits for ${first.key}, which ${first.holder} holds${others}: ${expiry}; ${fix}`);
}

/** Points out unfinished items that lie just below what the pattern matches. */
export async function warnOfNestedItems(session: Session, pattern: string, call: Call): Promise<void> {
  if (pattern.endsWith("**")) return;
  const { counts } = await session.send("GET", "queue", { ...call, query: { pattern: `${pattern}/**` } });
  const nested = counts.ready + counts.delayed + counts.blocked;
  if (!nested) return;
  const wider = `${pattern.replace(/\/\*$/, "")}/**`;
  session.warn(
    `"${pattern}" is one level and leaves out ${nested} nested ${nested === 1 ? "item" : "items"}: use "${wider}" for all levels`,
  );
}
