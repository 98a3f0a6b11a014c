// What the asynchronous context says about the job and the step that make a call. It is only a hint: a limiter such as p-queue starts
// a waiting task from the one before it, so that task runs in the context of another job or step.
import { AsyncLocalStorage } from "node:async_hooks";
import { setImmediate } from "node:timers/promises";
import type { Attempt } from "./attempt.js";
import { Permanent } from "./errors.js";
import type { Lease } from "./lease.js";
import { excuse } from "./unawaited.js";

/** `newPosts` counts the posts that have begun in its context during this turn of the event loop. */
type Step = { lease: Lease; name: string; newPosts: number; outer?: Step; hasFailed?: boolean };

export const currentAttempt = new AsyncLocalStorage<Attempt>();
const currentStep = new AsyncLocalStorage<Step | undefined>();
/** The steps of each attempt whose functions have not ended. */
const runningSteps = new WeakMap<Lease, Set<Step>>();

/** Runs a job. It begins outside any step, even if its worker was started inside one. */
export function inAttempt<Job>(attempt: Attempt, fn: (job: Job) => unknown, job: Job): unknown {
  return attempt.trace.enter(() => currentStep.run(undefined, () => currentAttempt.run(attempt, fn, job)));
}

/** Runs the function of a step. */
export async function inStep(lease: Lease, name: string, fn: (...args: never[]) => unknown, args: never[]): Promise<unknown> {
  const running = runningSteps.get(lease) ?? new Set();
  const around = currentStep.getStore();
  const step: Step = { lease, name, newPosts: 0, outer: around && running.has(around) ? around : undefined };
  running.add(step);
  runningSteps.set(lease, running);
  try {
    const result = await currentStep.run(step, fn, ...args);
    // Those posts are about to be refused. If they are the step's own, storing it would keep every later attempt from making them.
    if (step.newPosts) throw unclearPost(name);
    return result;
  } catch (error) {
    step.hasFailed = true;
    throw error;
  } finally {
    running.delete(step);
  }
}

export const runningStepsOf = (lease: Lease): string[] => Array.from(runningSteps.get(lease) ?? [], ({ name }) => name);

/** Whether the caller comes from the job of this attempt. All jobs of a batch run in the context of the first. */
function comesFromJob(lease: Lease): boolean {
  const attempt = currentAttempt.getStore();
  return attempt?.batch?.has(lease) ?? attempt?.lease === lease;
}

/** Whether the caller comes from a step of this attempt, which may have ended. */
export const comesFromStep = (lease: Lease): boolean => currentStep.getStore()?.lease === lease;

/** The name of this attempt's innermost step around the caller, if that step still runs. */
export function enclosingStep(lease: Lease): string | undefined {
  const step = currentStep.getStore();
  return step && runningSteps.get(lease)?.has(step) ? step.name : undefined;
}

/**
 * The step that makes a post of this attempt. The board recognizes a repeated post by its step, so a wrong one would post twice.
 * It throws if steps are running and the context is plainly not the caller's own.
 */
export async function stepOfPost(lease: Lease): Promise<string | undefined> {
  const running = runningSteps.get(lease);
  if (!running?.size) return undefined;
  const step = currentStep.getStore();
  if (step && running.has(step)) return confirmed(step, running);
  const isBesideSteps = !step && comesFromJob(lease);
  if (isBesideSteps) return undefined;
  const [other] = running;
  throw unclearPost(other?.name);
}

/**
 * The step that emits a piece of this attempt, or "" outside steps. Readers drop pieces by their step, so a wrong one would lose or
 * double text. It returns nothing in the context of a failed step, and throws if the context is plainly not the caller's own.
 */
export function stepOfPiece(lease: Lease): string | undefined {
  const running = runningSteps.get(lease);
  const step = currentStep.getStore();
  if (step && running?.has(step)) return step.name;
  const isOwn = step?.lease === lease;
  // An error would end the process if it came from the callback of a stream that the failed step has left open.
  if (comesFromFailedStep(lease)) return undefined;
  const isBesideSteps = !running?.size || (!step && comesFromJob(lease));
  if (!isOwn && isBesideSteps) return "";
  const [other = step] = running ?? [];
  const refusal = new Permanent(
    `nothing was emitted, because the client cannot tell whether the piece belongs to the step ${other?.name}: emit before a step ` +
      "returns; for a limiter or a shared stream, call job.emitter() in the step, and emit with what that returns",
  );
  excuse(refusal);
  throw refusal;
}

/** Whether the caller has the context of a step of this attempt that has failed. */
export function comesFromFailedStep(lease: Lease): boolean {
  return comesFromStep(lease) && isCutOff(currentStep.getStore(), runningSteps.get(lease));
}

/** Whether the step has failed, or has returned inside one that has. */
function isCutOff(step: Step | undefined, running?: Set<Step>): boolean {
  if (!step || running?.has(step)) return false;
  return step.hasFailed || isCutOff(step.outer, running);
}

/** A step that awaits a post cannot end before it. One that ends at once may only have passed its context to the next task. */
async function confirmed(step: Step, running: Set<Step>): Promise<string> {
  step.newPosts++;
  await setImmediate();
  step.newPosts--;
  if (running.has(step)) return step.name;
  const refusal = unclearPost(step.name);
  excuse(refusal); // Nobody may await this post, and the step has failed already.
  throw refusal;
}

function unclearPost(step?: string): Permanent {
  return new Permanent(
    `nothing was posted, because the client cannot tell whether the post is inside the step ${step}: await a step's posts; ` +
      'under a limiter, give it AsyncLocalStorage.bind(task) of "node:async_hooks", or put the post into a step of its own inside the task',
  );
}
