// Cancels and retries items. A call that leaves selected items as they are throws, so that a part never passes for the whole.
import { hasCode, RaftboardError } from "./errors.js";
import { withHint } from "./hints.js";
import type { Call, Send } from "./session.js";
import type { Answer, CancelOptions, RetryOptions, Steered, SteerOptions } from "./types.js";

/** A node changes all selected items within one request, however many there are. */
const STEERING_MS = 600_000;
const COUNTS = ["changed", "dependents", "held", "forbidden", "skipped", "outdated", "withdrawn", "children", "children_left"] as const;
const PART_IS_ENOUGH = 'if a part is enough, catch the error whose details.field is "left_alone"';

type Verb = "cancel" | "retry";
type Items = string | readonly string[];
type Client = { send: Send; warn: (message: string) => void };

export function cancel(client: Client, items: Items, options: CancelOptions): Promise<Steered> {
  const { reason, dependents, children } = options;
  return steer(client, "cancel", items, options, { reason, dependents, children: children || undefined });
}

export async function retry(client: Client, items: Items, options: RetryOptions): Promise<Steered> {
  const { note, dependents, forgetSteps, outdated, fromStep } = options;
  if (fromStep === "") throw new TypeError("fromStep is empty: give the name of a step, or leave it out");
  // Without a status or one of these options, the route would only end delays.
  const changesSteps = forgetSteps || fromStep;
  const needsNoStatus = outdated || (options.status === null && changesSteps);
  const status = options.status ?? (needsNoStatus ? undefined : "parked");
  const body = { note, dependents, forget_steps: forgetSteps, outdated: outdated || undefined, from_step: fromStep };
  return steer(client, "retry", items, { ...options, status }, body);
}

async function steer(client: Client, verb: Verb, items: Items, options: SteerOptions, more: Answer): Promise<Steered> {
  const { status, dryRun, signal, idempotencyKey } = options;
  const keys = [items].flat();
  if (keys.some((key) => !key || typeof key !== "string")) {
    throw new TypeError(`give a key, a pattern or a list of keys, as in \`await board.${verb}("emails/*")\``);
  }
  // An empty list may be the result of a filter, and must not select the usual statuses.
  if (status?.length === 0) throw new TypeError("status is empty: name a status, or leave it out for the usual ones");
  if (!keys.length) return asSteered({ dry_run: dryRun });

  const isPattern = typeof items === "string";
  const body = { ...(isPattern ? { pattern: items } : { keys }), status, dry_run: dryRun, ...more };
  const call: Call = { body, signal, idempotencyKey, waitMs: STEERING_MS };
  const answer = await client.send("POST", `items/${verb}`, call).catch((error) => rethrowWithOptions(error, verb));
  const steered = asSteered(answer);
  if (dryRun) return steered;
  if (steered.left_alone) throw leftAlone(steered);
  for (const surprise of surprises(verb, isPattern ? items : "the given keys", steered, answer)) client.warn(surprise);
  return steered;
}

/** The node leaves out the counts that are 0. */
function asSteered(answer: Answer): Steered {
  const counts = Object.fromEntries(COUNTS.map((name) => [name, answer[name] ?? 0])) as Record<(typeof COUNTS)[number], number>;
  const { outdated_keys = [], children_left_keys = [], dry_run = false } = answer;
  return { ...counts, outdated_keys, children_left_keys, dry_run, left_alone: counts.forbidden + counts.skipped };
}

/** A node of 0.6.0 answers a partial change with a success. This is the refusal of a later one. */
function leftAlone(steered: Steered): RaftboardError {
  const message = `${steered.changed} of the selected items were changed, and ${steered.left_alone} were left alone`;
  const hint = `you may not change ${steered.forbidden}, and ${steered.skipped} cannot run again; ${PART_IS_ENOUGH}`;
  return new RaftboardError({ ...steered, outcome: "not_ready", field: "left_alone", message, hint });
}

function rethrowWithOptions(error: unknown, verb: Verb): never {
  if (!(error instanceof RaftboardError)) throw error;
  const { field, hint = "" } = error.details;
  if (field === "left_alone") throw withHint(error, `${hint}; ${PART_IS_ENOUGH}`);
  const namesStatus = hasCode(error, "wrong_state") && hint.includes(`"status":"${field}"`);
  throw namesStatus ? withHint(error, `to ${verb} it all the same, pass { status: "${field}" }`) : error;
}

/** Describes the outcomes that the caller may not expect. */
function* surprises(verb: Verb, selected: string, steered: Steered, answer: Answer): Generator<string> {
  const { changed, dependents, withdrawn, children, children_left, children_left_keys, outdated, outdated_keys } = steered;
  if (children_left) {
    const left = `${children_left} children or awaited items (${children_left_keys.join(", ")})`;
    yield `cancelling ${selected} leaves ${left}: cancel them by their keys, or the children with { children: true }`;
  }
  if (answer.children_unknown) yield `cancelling ${selected} may leave children: cancel them with { children: true }`;
  if (outdated) {
    const redo = "redo them with board.retry(keys, { outdated: true }), or keep them with `raftboard accept`";
    yield `the retry leaves ${outdated} items outdated (${outdated_keys.join(", ")}): ${redo}`;
  }
  if (changed + dependents + withdrawn + children === 0)
    yield `${verb} found no item to change in ${selected}: check the keys and their status`;
}
