// The commands and Python methods for which this package has no method. If a program calls one on a Board, other-words.ts throws
// an error that shows the equivalent call of `board.request`. The functions here only write that code, and send nothing.

/** Writes the code to suggest. `first` is the caller's first argument if that is a text, and otherwise empty. */
type Code = (first: string, second: unknown) => string;

/** Writes the caller's argument as a string literal, or the example if that argument is empty or no text. */
const text = (given: unknown, example: string) => JSON.stringify(typeof given === "string" && given ? given : example);
const get = (path: string, query = "") => `await board.request("GET", ${JSON.stringify(path)}${query && `, { query: { ${query} } }`})`;
const post = (path: string, body: string) => `await board.request("POST", ${JSON.stringify(path)}, { body: { ${body} } })`;

/** Writes the pattern of a queue's items. Without a queue it uses an example, so that a pasted change never covers the whole board. */
const items = (queue: string) => JSON.stringify(queue.includes("*") ? queue : `${queue.replace(/\/$/, "") || "emails"}/**`);
/** Writes the member `pattern` for a read. Without a queue it covers the whole board. */
const pattern = (queue: string) => `pattern: ${items(queue || "**")}`;
const isKey = (name: string) => /^[^*]+\/[^*/]+$/.test(name);
/** Like `items`, but adds the placeholder ID after a final slash. Such a name may lack its id, so it must not select the whole queue. */
const scope = (name: string) => (name.endsWith("/") ? JSON.stringify(`${name}ID`) : items(name));
const selection = (name: string) => (isKey(name) || !name ? `key: ${text(name, "emails/1")}` : `pattern: ${scope(name)}`);
const rule = (change: string) => (queue: string) => post("queues", `pattern: ${items(queue)}, ${change}`);
const counts = (queue: string) => `(${get("queue", pattern(queue))}).counts`;
const ref = (name: string) => `ref: ${text(name, "facts/a@1")}`;
const phase = (name: string) => `phases/${name || "design"}`;
const sharedPath = (path: string) => `/shared_memory/${path.replace(/^\/?(shared_memory\/)?/, "") || "notes.md"}`;
const BULLMQ_STATES = ["wait", "waiting", "active", "completed", "failed", "delayed", "paused"];
const AS_AGENT = 'headers: { "Raftboard-Agent": "my-session" }';

/** Each key lists guessed names, with spaces between them. */
export const ROUTE_WORDS: Record<string, Code> = {
  "counts count llen size stats": counts,
  getJobCounts: (name) => counts(BULLMQ_STATES.includes(name) ? "" : name),
  "status state getState getJob getJobState why": (name) => (isKey(name) ? get(`why/${name}`) : counts(name)),
  "cancel revoke": (name, reason) =>
    post("items/cancel", selection(name) + (typeof reason === "string" ? `, reason: ${text(reason, "")}` : "")),
  "retry retryJobs requeue unpark": (name) =>
    post("items/retry", `${selection(name)}, status: ${isKey(name) ? '["parked", "cancelled"]' : '["parked"]'}`),
  reopen: (name) => post("items/retry", `${selection(name)}, status: ["done"]`),
  edit: (name) => post("items/edit", `${selection(name)}, priority: 1`),
  "purge clean": (name) => post("purge", `pattern: ${isKey(name) ? JSON.stringify(name) : scope(name)}`),
  "pause pauseQueue": rule("paused: true"),
  "resume resumeQueue": rule("paused: false"),
  "limit limitQueue": (queue, options) => {
    const { concurrency, running, maxRunning } = Object(options);
    return rule(`max_running: ${Number(concurrency ?? running ?? maxRunning ?? options) || 4}`)(queue);
  },
  openQueue: rule("open: true"),
  finishQueue: rule("open: false"),
  "rules queues": (queue) => get("queues", pattern(queue)),
  "failures failed parked getFailed": (queue) => get("failures", pattern(queue)),
  "claims getJobs": (queue) => get("claims", pattern(queue)),
  sums: (queue) => `(${get("queue", `${pattern(queue)}, sums: true`)}).sums`,
  removed: (queue) => `(${get("results", `${pattern(queue)}, limit: 1`)}).removed`,
  "logs followLogs": (key) => get("logs", `key: ${text(key, "emails/1")}`),
  steps: (key) => get(`steps/${key || "emails/1"}`),
  waits: (key) => get(`waits/${key || "emails/1"}`),
  claim: (name) => post("claims", isKey(name) ? selection(name) : `next: ${items(name)}`),
  claimAll: () => post("claims", "keys"),
  "claimBatch workBatch": (queue) => post("claims/batch", `next: ${items(queue)}, count: 10`),
  finishBatch: () => post("claims/finish", "items"),
  complete: (lease) => post(`claims/${lease || "LEASE"}/complete`, "result: value"),
  fail: (lease, reason) => post(`claims/${lease || "LEASE"}/fail`, `reason: ${text(reason, "it failed")}`),
  release: (lease) => post(`claims/${lease || "LEASE"}/release`, ""),
  "heartbeat adopt": (lease) => post(`claims/${lease || "LEASE"}/heartbeat`, ""),
  "txn multi transaction pipeline": () => post("txn", "ops: [{ set: { key, value } }]"),
  "invalidate retract withdraw": (name, reason) => post("invalidate", `${ref(name)}, reason: ${text(reason, "it is wrong")}`),
  "trace citedBy citations provenance": (name) => get("trace", ref(name)),
  whoRead: (name) => get("readers", ref(name)),
  "broadcast announce": (message) => post("inbox", `to: ["all"], text: ${text(message, "hello")}`),
  "inbox messages receive": (name) => get("inbox", name && `name: ${JSON.stringify(name)}`),
  "who agents members": () => get("who"),
  "assign reassign": (name, to) => post("items/edit", `${selection(name)}, for: ${text(to, "ann")}`),
  "send tell message sendMessage notify": (to, message) => post("inbox", `to: [${text(to, "ann")}], text: ${text(message, "hello")}`),
  ask: (first, second) => {
    const [to, question] = typeof second === "string" ? [first, second] : ["", first];
    return post("inbox", `to: [${text(to, "human")}], text: ${text(question, "May I?")}`);
  },
  reply: (_, message) => post("inbox", `to: [sender], reply_to: sequence, text: ${text(message, "yes")}`),
  answers: () => get("inbox", "answers_to: sequence"),
  markRead: () => post("inbox/read", "through: sequence"),
  callTool: (name, input) => post(`tools/${name || "bb_list"}`, JSON.stringify(input ?? {}).slice(1, -1)),
  "readFile getFile": (path) => get(`files${sharedPath(path)}`),
  "writeFile putFile createFile": (path, content) => {
    const body = `command: "create", path: ${JSON.stringify(sharedPath(path))}, file_text: ${text(content, "text")}`;
    return `await board.request("POST", "memory", { ${AS_AGENT}, body: { ${body} } })`;
  },
  memory: () => `await board.request("POST", "memory", { ${AS_AGENT}, body: { command: "view", path: "/shared_memory" } })`,
  notice: () => `await board.request("POST", "notice", { ${AS_AGENT} })`,
  say: (content) => post("transcript", `content: ${text(content, "hello")}`),
  accept: () => post("transcript/accept", "token"),
  planDigest: () => get("transcript/digest"),
  postDigest: () => post("transcript/digest", "from, through, hash, text"),
  definePhase: () => post("phases", "phases"),
  readPhase: (name) => get(phase(name)),
  lockPhase: (name) => post(`${phase(name)}/lock`, ""),
  writePhase: (name) => post(`${phase(name)}/write`, "patch, version_read"),
  reopenPhase: (name) => post(`${phase(name)}/reopen`, ""),
  resolvePhase: (name) => post(`${phase(name)}/resolve`, "local, strategy, version_read"),
  detectConflict: (name) => get(`${phase(name)}/detect`, "version_read"),
  settleConflict: () => post("phase-conflicts/CONFLICT/settle", "keep"),
  phaseAudit: () => get("phase-audit"),
  phaseConflicts: () => get("phase-conflicts"),
  "schema namespaces ping info": () => get("schema"),
};
for (const name of ["questions", "news", "locks", "asked", "files", "phases", "transcript", "workers"]) {
  ROUTE_WORDS[name] = () => get(name);
}
for (const name of ["delta", "standings", "directory", "bids"]) ROUTE_WORDS[name] = () => get(`transcript/${name}`);
