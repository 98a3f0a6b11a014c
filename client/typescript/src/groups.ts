// Limits and budgets of a queue, for all its items or for each group of them, and what the groups have spent.
import type { Send } from "./session.js";
import type { Answer, Group, GroupsOptions, LimitOptions } from "./types.js";

export async function limitQueue(send: Send, pattern: string, options: LimitOptions): Promise<void> {
  const { each, group, inherit, running, rate, budget, perJob, reset, fair, reason, signal, idempotencyKey } = options;
  // A name that is undefined by mistake must not change the limits of all groups.
  if ("group" in options) refuseNoName(group);
  const limits = { max_running: running, rate: rate === 0 ? { count: 0 } : rate && { count: rate.count, per_ms: rate.perMs } };
  const body = { pattern, each, group, inherit, ...limits, budget, per_job: perJob, reset, fair, reason };
  await send("POST", "queues", { body, signal, idempotencyKey });
}

export async function readGroup(send: Send, pattern: string, name: string, signal?: AbortSignal): Promise<Group> {
  refuseNoName(name);
  return asGroup(await send("GET", `queues/groups/${encodeURIComponent(name)}`, { query: { pattern }, signal }));
}

export async function* readGroups(send: Send, pattern: string, { spent, signal }: GroupsOptions): AsyncGenerator<Group> {
  let after: string | undefined;
  do {
    const page = await send("GET", "queues/groups", { query: { pattern, spent, after }, signal });
    yield* page.groups.map(asGroup);
    after = page.next;
  } while (after);
}

function refuseNoName(name: unknown): void {
  if (!name || typeof name !== "string") throw new TypeError('give the name of a group, such as "acme"');
}

/** The node leaves out the lists that are empty. */
const asGroup = (answer: Answer) => ({ budgets: [], own: [], ...answer }) as unknown as Group;
