// What this client does when a node's release, or the cluster's feature level, is too old for a request.
// The client never asks for versions. It sends the request, and tells from the refusal that a feature is missing.
import { failure, hasCode, type RaftboardError } from "./errors.js";
import { now } from "./time.js";
import type { Answer } from "./types.js";

/** A node refuses a field or a parameter that it does not know with this text, and has no code for that. */
export const isUnknownField = (error: unknown) => hasCode(error, "bad_request") && (error.details.message ?? "").endsWith('" is unknown');

const isUnknownPath = (error: unknown) => hasCode(error, "bad_request") && error.details.field === "path";
const isUnknownMethod = (error: unknown) => hasCode(error, "bad_request") && error.details.field === "method";
const isNodeTooOld = (error: unknown) => isUnknownPath(error) || isUnknownMethod(error) || isUnknownField(error);
const isNodeOrLevelTooOld = (error: unknown) => isNodeTooOld(error) || hasCode(error, "not_active");

interface Feature {
  /** Recognises the refusal that shows the feature to be missing. The default is `isNodeOrLevelTooOld`. */
  refusedWith?: (error: unknown) => boolean;
  /** The error, for a feature that has no fallback. */
  message?: string;
  hint?: string;
  /** What a fallback tells the user. */
  warning?: string;
}

const UPGRADE_TO_0_6 = "upgrade every node to 0.6.0 or later";

/** The fallbacks of earlier releases stay. A new feature gets none: give it a message and a hint for the error on an old cluster. */
const FEATURES = {
  // These refuse.
  steps: { message: "steps need feature level 5", hint: "upgrade every node to 0.5.0 or later" },
  waits: { message: "waitFor and sleep need feature level 6", hint: UPGRADE_TO_0_6 },
  answers: { message: "answers need feature level 6", hint: UPGRADE_TO_0_6 },
  schedules: { message: "schedules need feature level 6", hint: UPGRADE_TO_0_6 },
  retryFor: { message: "retryForMs needs feature level 6", hint: "upgrade every node to 0.6.0, or leave it out" },
  result: { message: "result needs nodes of 0.6.0", hint: "upgrade them, or use results with waitMs" },
  generatedKeys: {
    refusedWith: isNodeTooOld,
    message: "generated keys need nodes of 0.6.0",
    hint: "upgrade them, or choose a key and use post",
  },
  addNamespace: {
    refusedWith: isUnknownPath,
    message: "addNamespace needs nodes of 0.6.0",
    hint: "upgrade them, or use `raftboard board settings`",
  },

  // These fall back.
  /** Before 0.5.0, a job's tool calls go without `news_rev`, so the jobs of one name share a position in the news. */
  newsPosition: {},
  /** Before 0.5.0, a queue is counted without the items that feed it through triggers. */
  feeders: {},
  /** Below level 5, a worker opens its loops without a policy for failures. */
  workerPolicy: { warning: "rideOutMs needs feature level 5, so an outage can park items: upgrade all nodes" },
  /** Before 0.5.0, an item is given back with only a delay, and without a reason or a pause of the worker. */
  releaseDetails: {},
  /** Before 0.6.0, reports go without `rising`, and a step's counts go in a report before the step. */
  risingCounts: {},
  /** Below level 6, an attempt ends without `kind` and `disk_limit`. */
  failureKinds: {},
  /** Below level 6, the board does not record that a job has repeated a step's name, and only the worker warns. */
  repeatedSteps: {},
} satisfies Record<string, Feature>;

type Name = keyof typeof FEATURES;
type NameWith<Member extends keyof Feature> = { [N in Name]: Member extends keyof (typeof FEATURES)[N] ? N : never }[Name];

/** Whether the error of a request that uses the feature shows that the cluster lacks it. */
export function lacks(feature: Name, error: unknown): boolean {
  const { refusedWith = isNodeOrLevelTooOld }: Feature = FEATURES[feature];
  return refusedWith(error);
}

/** The error that tells the user to upgrade. */
export function needsUpgrade(feature: NameWith<"message">, details?: Answer): RaftboardError {
  return failure("not_active", FEATURES[feature].message, FEATURES[feature].hint, details);
}

/** Throws the error again, or `needsUpgrade` in its place if the cluster lacks the feature. */
export function rethrowFor(feature: NameWith<"message">, error: unknown): never {
  throw lacks(feature, error) ? needsUpgrade(feature) : error;
}

export const fallbackWarning = (feature: NameWith<"warning">) => FEATURES[feature].warning;

const REMEMBERED_MS = 60_000; // The node may be upgraded meanwhile.

/** Remembers for a while that a feature was refused, so that a frequent request need not be sent twice each time. */
export class RecentRefusal {
  #refusedAt = -Infinity;

  constructor(private readonly feature: Name) {}

  get isRecent(): boolean {
    return now() - this.#refusedAt < REMEMBERED_MS;
  }

  /** Returns whether the error shows that the cluster lacks the feature. */
  note(error: unknown): boolean {
    if (!lacks(this.feature, error)) return false;
    this.#refusedAt = now();
    return true;
  }
}
