// Refuses options that a call does not have. Plain JavaScript has no compiler that would find them.

const PROVENANCE = ["summary", "source", "cites"];
const WRITE = [...PROVENANCE, "lease", "signal", "idempotencyKey"];
const ITEM = ["priority", "delayMs", "needs", "after", "assignee", "attachments"];
const CREDENTIALS = ["profile", "login", "token", "tokenFile", "cacert", "cert", "keyFile", "serverName", "as", "name"];
const RETRIES = ["maxAttempts", "retryForMs", "retryAfterMs"];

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
  delete: ["ifVersion", "lease", "signal", "idempotencyKey"],
  deleteAll: ["signal"],
  addNamespace: ["signal"],
  upload: ["hidden", "signal"],
  download: ["signal"],
  set: ["ifVersion", ...WRITE],
  append: ["unique", ...WRITE],
  mutate: ["default", ...PROVENANCE, "lease", "signal"],
  lock: ["waitMs", "ttlMs", "signal"],
  search: ["pattern", "limit", "offset", "signal"],
  post: ["acceptIdentical", "child", "ask", ...ITEM, ...WRITE],
  postTo: ["child", "ask", ...ITEM, ...WRITE],
  postAndWait: ["timeoutMs", "child", "ask", ...ITEM, ...WRITE],
  result: ["timeoutMs", "signal"],
  postAll: ["child", "waitMs", "lease", "signal"],
  "an item of postAll": ["key", "value", ...ITEM, ...PROVENANCE],
  results: ["waitMs", "partial", "signal"],
  work: ["concurrency", "untilEmpty", "ttlMs", "timeLimitMs", ...RETRIES, "hidden", "signal", "drainTimeoutMs", "handleSignals"],
  waitFor: ["timeoutMs", "partial"],
  answer: ["signal", "idempotencyKey"],
  addTrigger: ["post", "cron", "tz", "everyMs", "value", "paused", "on", "event", "existing", "maxDepth", "stalledForMs", "signal"],
  triggers: ["signal"],
  removeTrigger: ["signal"],
  pauseSchedule: ["signal"],
  resumeSchedule: ["signal"],
  tools: ["schema", "toolsets"],
};

/** Other tools' words for our options, by their stems. */
const SYNONYMS: Record<string, string[]> = {
  maxAttempts: ["attempts", "retries", "maxretries"],
  timeLimitMs: ["timeout"],
  waitMs: ["timeout"],
  timeoutMs: ["wait"],
  concurrency: ["j", "jobs", "workers"],
  ifVersion: ["version"],
  cites: ["cite"],
  child: ["children", "parent"],
  ask: ["approver", "human", "person", "question"],
  tz: ["timezone", "zone"],
  everyMs: ["interval"],
  needs: ["dependson", "requires", "blockedby"],
  assignee: ["assign", "assignto", "for", "owner"],
  default: ["initial", "defaultvalue"],
};

/** What to do instead of an option that belongs elsewhere, or that we lack. */
const ADVICE: [calls: RegExp, stems: string[], advice: string][] = [
  [
    /^(set|append|mutate)$/,
    ["ttl", "ex", "px", "expire", "expires"],
    "keys do not expire, so store the time in the value, and compare it when you read",
  ],
  [/^set$/, ["nx"], "leave it out, because set only creates a key unless you give ifVersion"],
  [/^set$/, ["overwrite", "force", "upsert"], "write `await board.mutate(key, () => value, { default: null })`"],
  [
    /post/,
    ["attempts", "maxattempts", "retries", "backoff"],
    "the worker decides that, as in `board.work(pattern, fn, { maxAttempts: 5 })`; its pauses double from 1 s, unless retryAfterMs fixes them",
  ],
  [
    /^work$/,
    ["limit", "count", "max", "maxitems", "maxjobs", "once"],
    "a worker does not stop after a number of items, so count in your function, and then abort the controller of the option signal",
  ],
  [/^work$/, ["batch", "batchsize", "size"], "this package has no batches, so post a list as one item, or use `raftboard work --batch`"],
  [/^work$/, ["rideout", "backoffalone"], "to outlast an outage, pass retryForMs instead, as in { retryForMs: 30 * 60_000 }"],
  [/^work$/, ["strict"], "every worker parks an item whose job misuses a step or a wait, so leave it out"],
  [/^work$/, ["backoff"], "pauses double from 1 s, unless retryAfterMs fixes them"],
  [
    /post|^work$/,
    ["limiter", "rate", "ratelimit"],
    "a rate holds for all workers of a queue, so first set it with your pattern, as in " +
      '`await board.request("POST", "queues", { body: { pattern: "emails/**", rate: { count: 1, per_ms: 1000 } } })`',
  ],
  [
    /post|^work$/,
    ["removeoncomplete", "removeonfail"],
    "a queue removes its done items after `raftboard board settings 'emails/**:keep_done_ms=1d'`, and failed ones stay until you purge them",
  ],
  [/post/, ["timeout", "timelimit"], "the worker limits a job's time, as in `board.work(pattern, fn, { timeLimitMs: 60000 })`"],
  [/post/, ["result", "wait"], "write `await board.postAndWait(queue, value)`"],
  [
    /post/,
    ["jobid", "id", "key", "deduplication", "dedupe", "dedup", "dedupekey", "unique", "acceptidentical"],
    'name the item yourself, as in `await board.post("emails/welcome-7", value, { acceptIdentical: true })`; ' +
      "a key takes only A-Z a-z 0-9 . _ - and /, so for a URL or other free text, end the key in its hash",
  ],
  [/post/, ["attach", "files"], "write `{ attachments: await board.upload(paths) }`"],
  [/post/, ["repeat", "cron", "every", "schedule"], `add a schedule, as in \`${SCHEDULE_EXAMPLE}\``],
  [/^an item of postAll$/, ["child"], "mark the whole list, as in postAll(items, { child: true })"],
  [/^connect$/, ["host", "hosts", "port", "endpoints", "connection"], 'write `await connect({ url: "http://127.0.0.1:8972" })`'],
  [/^(search|list|keys|history|watch)$/, ["author", "by"], "it has no filter by author, so test .author of what it gives"],
  [/^search$/, ["prefix", "in"], 'write a pattern, as in { pattern: "findings/**" }'],
  [/./, ["as", "name", "author", "by", "agent"], 'a client has one name, as in `await connect({ name: "ann" })`'],
  [/./, ["text"], "leave it out, because a string is stored and read as it is"],
];

/** Drops the case, the separators and the unit "ms". Only these differ between an option's names in HTTP, Python and the command line. */
const stem = (name: string) => name.toLowerCase().replace(/[-_]|ms$/g, "");

const adviceFor = (call: string, name: string) => ADVICE.find(([calls, stems]) => calls.test(call) && stems.includes(stem(name)))?.[2];

/** The examples of 0.6.0 pass `strict: true`, which asks for what every worker does. */
const isHarmless = (call: string, name: string, value: unknown) => call === "work" && name === "strict" && value === true;

/** Throws if an option is unknown, because the call would otherwise do something else than its caller has asked. */
export function refuseUnknownOptions(call: keyof typeof OPTIONS, options: unknown): void {
  const known = OPTIONS[call];
  if (options !== undefined && typeof options !== "object") {
    const fix = adviceFor(call, String(options)) ?? `its options are an object with any of ${known.join(", ")}`;
    throw new TypeError(`nothing was done, because ${call} takes no ${typeof options} in the place of its options: ${fix}`);
  }
  const namesByFix = new Map<string, string[]>();
  for (const [name, value] of Object.entries(options ?? {})) {
    if (value === undefined || known.includes(name) || isHarmless(call, name, value)) continue;
    const meant = known.find((option) => stem(option) === stem(name) || SYNONYMS[option]?.includes(stem(name)));
    const fix = meant ? `write ${meant}` : (adviceFor(call, name) ?? `it takes ${known.join(", ")}`);
    namesByFix.set(fix, [...(namesByFix.get(fix) ?? []), name]);
  }
  const problems = Array.from(namesByFix, ([fix, names]) => `${call} has no option ${names.join(" or ")}: ${fix}`);
  if (problems.length) throw new TypeError(`nothing was done, because ${problems.join("; ")}`);
}
