// Warns of options that a call does not have. Plain JavaScript has no compiler that would find them.
import type { Session } from "./session.js";

const PROVENANCE = ["summary", "source", "cites"];
const WRITE = [...PROVENANCE, "lease", "signal", "idempotencyKey"];
const ITEM = ["priority", "delayMs", "needs", "after", "assignee", "attachments"];
const CREDENTIALS = ["profile", "login", "token", "tokenFile", "cacert", "cert", "keyFile", "serverName", "as"];
const RETRIES = ["maxAttempts", "retryForMs", "retryAfterMs", "rideOutMs", "backOffAlone"];

const OPTIONS = {
  connect: ["url", "board", ...CREDENTIALS, "agent", "timeoutMs", "warn"],
  request: ["query", "body", "headers", "raw", "signal", "idempotencyKey"],
  get: ["signal"],
  set: ["ifVersion", ...WRITE],
  append: ["unique", ...WRITE],
  mutate: [...PROVENANCE, "lease", "signal"],
  lock: ["waitMs", "ttlMs", "signal"],
  search: ["pattern", "limit", "offset", "signal"],
  post: ["acceptIdentical", ...ITEM, ...WRITE],
  postAll: ["waitMs", "lease", "signal"],
  "an item of postAll": ["key", "value", ...ITEM, ...PROVENANCE],
  results: ["waitMs", "signal"],
  work: ["strict", "concurrency", "untilEmpty", "ttlMs", "timeLimitMs", ...RETRIES, "signal", "drainTimeoutMs", "handleSignals"],
  tools: ["schema", "toolsets"],
};

/** The spellings of HTTP, Python and the command line differ only in case, separators and the unit. */
const stem = (name: string) => name.toLowerCase().replace(/[-_]|ms$/g, "");

export function checkOptions(session: Session, call: keyof typeof OPTIONS, options: object): void {
  const known = OPTIONS[call];
  for (const [name, value] of Object.entries(options ?? {})) {
    if (value === undefined || known.includes(name)) continue;
    const meant = known.find((option) => stem(option) === stem(name));
    const fix = meant ? `write ${meant}` : `it takes ${known.join(", ")}`;
    session.warnSeldom(`option ${call} ${name}`, `${call} has no option ${name}: ${fix}`);
  }
}
