// Refuses options that a call does not have. Plain JavaScript has no compiler that would find them.

const PROVENANCE = ["summary", "source", "cites"];
const WRITE = [...PROVENANCE, "lease", "signal", "idempotencyKey"];
const ITEM = ["priority", "delayMs", "needs", "after", "acceptGaps", "assignee", "attachments"];
const CREDENTIALS = ["profile", "login", "token", "tokenFile", "cacert", "cert", "keyFile", "serverName", "as", "name"];
const STEERING = ["status", "dependents", "dryRun", "signal", "idempotencyKey"];
const RETRIES = ["maxAttempts", "retryForMs", "retryAfterMs"];
const STOPPING = ["signal", "drainTimeoutMs", "handleSignals"];
const WORK = ["concurrency", "untilEmpty", "input", "scope", "ttlMs", "timeLimitMs", ...RETRIES, "hidden", ...STOPPING];
/** `runJobs` stops a test's workers itself. */
const TEST_WORK = [...WORK.filter((name) => name !== "signal" && name !== "untilEmpty"), "tolerate"];

export const SCHEDULE_EXAMPLE = 'await board.addTrigger("nightly", { cron: "0 22 * * *", post: "claims/nightly/" })';

const OPTIONS = {
  connect: ["url", "board", ...CREDENTIALS, "agent", "timeoutMs", "warn"],
  request: ["query", "body", "headers", "raw", "signal", "idempotencyKey"],
  get: ["signal"],
  list: ["signal"],
  keys: ["signal"],
  history: ["signal"],
  view: ["pin", "about", "limitTokens", "mine", "signal"],
  watch: ["kinds", "to", "afterRev", "cursor", "values", "timeoutMs", "signal"],
  follow: ["after", "children", "signal"],
  delete: ["ifVersion", "lease", "signal", "idempotencyKey"],
  deleteAll: ["signal"],
  addNamespace: ["keepMs", "signal"],
  erase: ["dryRun", "waitMs", "backups", "signal", "idempotencyKey"],
  scrub: ["waitMs", "backups", "signal"],
  awaitScrub: ["waitMs", "signal"],
  upload: ["hidden", "signal"],
  download: ["signal"],
  set: ["ifVersion", ...WRITE],
  append: ["unique", ...WRITE],
  mutate: ["default", ...PROVENANCE, "lease", "signal"],
  invalidate: ["reason", "signal", "idempotencyKey"],
  send: ["replyTo", "person", "signal", "idempotencyKey"],
  lock: ["waitMs", "ttlMs", "signal"],
  search: ["pattern", "limit", "offset", "signal"],
  post: ["acceptIdentical", "child", "ask", "name", ...ITEM, ...WRITE],
  postTo: ["child", "ask", "name", ...ITEM, ...WRITE],
  postSignal: ["signal"],
  postAndWait: ["timeoutMs", "child", "ask", ...ITEM, ...WRITE],
  result: ["timeoutMs", "outdated", "signal"],
  postAll: ["child", "waitMs", "lease", "signal"],
  "an item of postAll": ["key", "value", ...ITEM, ...PROVENANCE],
  results: ["waitMs", "partial", "outdated", "signal"],
  counts: ["signal"],
  cancel: ["reason", "children", ...STEERING],
  retry: ["note", "forgetSteps", "fromStep", "outdated", ...STEERING],
  limitQueue: ["each", "group", "inherit", "running", "rate", "budget", "perJob", "reset", "fair", "reason", "signal", "idempotencyKey"],
  group: ["signal"],
  groups: ["spent", "signal"],
  work: WORK,
  workBatch: ["size", ...WORK],
  waitFor: ["timeoutMs", "partial", "any"],
  answer: ["signal", "idempotencyKey"],
  addTrigger: ["post", "cron", "tz", "everyMs", "value", "paused", "on", "event", "existing", "maxDepth", "stalledForMs", "signal"],
  triggers: ["signal"],
  removeTrigger: ["signal"],
  pauseSchedule: ["signal"],
  resumeSchedule: ["signal"],
  privateBoard: ["anyKey", "warn"],
  addWorker: TEST_WORK,
  addBatchWorker: ["size", ...TEST_WORK],
  tools: ["schema", "toolsets"],
};

const RETRY_FOR = "to outlast an outage, pass retryForMs instead, as in { retryForMs: 30 * 60_000 }";
/** The options of release 0.6.0 that are gone, by their stems. */
const REMOVED = new Map([
  ["rideout", RETRY_FOR],
  ["backoffalone", RETRY_FOR],
  ["strict", "every worker parks an item whose job misuses a step or a wait, so leave it out"],
]);

/** Drops the case, the separators and the unit "ms". Only these differ between an option's names in HTTP, Python and the command line. */
const stem = (name: string) => name.toLowerCase().replace(/[-_]|ms$/g, "");

/** The examples of 0.6.0 pass `strict: true`, which asks for what every worker does. */
const isHarmless = (call: string, name: string, value: unknown) => call === "work" && name === "strict" && value === true;

/** Throws if an option is unknown, because the call would otherwise do something else than its caller has asked. */
export function refuseUnknownOptions(call: keyof typeof OPTIONS, options: unknown): void {
  const known = OPTIONS[call];
  if (options !== undefined && typeof options !== "object") {
    const fix = `its options are an object with any of ${known.join(", ")}`;
    throw new TypeError(`nothing was done, because ${call} takes no ${typeof options} in the place of its options: ${fix}`);
  }
  const namesByFix = new Map<string, string[]>();
  for (const [name, value] of Object.entries(options ?? {})) {
    if (value === undefined || known.includes(name) || isHarmless(call, name, value)) continue;
    const meant = known.find((option) => stem(option) === stem(name));
    const fix = meant ? `write ${meant}` : (REMOVED.get(stem(name)) ?? `it takes ${known.join(", ")}`);
    namesByFix.set(fix, [...(namesByFix.get(fix) ?? []), name]);
  }
  const problems = Array.from(namesByFix, ([fix, names]) => `${call} has no option ${names.join(" or ")}: ${fix}`);
  if (problems.length) throw new TypeError(`nothing was done, because ${problems.join("; ")}`);
}
