// The option scope of a worker: whatever a job does through job.board uses a credential that reaches only the keys of its group.
import { isDeepStrictEqual } from "node:util";
import { matcher } from "./backlog.js";
import { failure, hasCode } from "./errors.js";
import type { Lane } from "./lanes.js";
import type { JobLease } from "./lease.js";
import { type Call, Session } from "./session.js";
import type { Answer, WorkOptions } from "./types.js";

/** The body of the requests that check a scope and that make a credential. */
export type Scope = { pattern: string; scope: string[] };

export function checkScope({ scope }: WorkOptions, isBatch: boolean): void {
  if (scope === undefined) return;
  if (![scope].flat().every((pattern) => typeof pattern === "string")) {
    throw new TypeError('the option scope takes a pattern or a list of patterns: write { scope: "findings/{group}/**" }');
  }
  if (isBatch) throw new TypeError("a batch would mix the jobs of several groups in one function: use board.work with the option scope");
}

/** `keys` are the patterns that the token reaches. */
type Credential = { token: string; keys: string[] };

/** Whether the pattern matches every key that the other one does. */
function covers(pattern: string, other: string): boolean {
  const [ours, theirs] = [pattern.split("/"), other.split("/")];
  for (const [index, segment] of theirs.entries()) {
    const own = ours[index];
    if (own === "**") return true;
    const isOneSegment = segment !== "" && segment !== "**"; // Only our own ** covers any number of them.
    if (own === undefined || !isOneSegment || !matcher(own).test(segment)) return false;
  }
  return ours.length === theirs.length;
}

/** The session of one scoped job. It uses the worker's connections, and asks for the job's credential at its first call. */
export class JobSession extends Session {
  /** The board keeps the idempotency keys of each job apart. */
  readonly #lanes: Lane[] = [];
  #credential: Promise<Credential> | undefined;
  /** The key that a trigger has copied into the input, if the token does not reach it. */
  #withheldCause: string | undefined;

  /** `onToken` gets the credential before it is used. */
  constructor(
    private readonly lease: JobLease,
    private readonly scope: Scope,
    private readonly onToken: (token: string) => void,
  ) {
    super(lease.session);
  }

  override async send(method: string, path: string, call: Call = {}): Promise<Answer> {
    const { session, grant } = this.lease;
    call.signal?.throwIfAborted();
    this.#credential ??= this.#askForCredential();
    const job = { token: (await this.#credential).token, lanes: this.#lanes };
    return session.send(method, path, { ...call, job }).catch((error) => {
      // Callers know this code from a job without a scope.
      const hasEnded = hasCode(error, "unauthenticated") && error.details.field === "lease";
      throw hasEnded ? failure("no_lease", `${grant.key}: ${error.details.message}`, error.details.hint) : error;
    });
  }

  /** A wait goes under the worker's token, because the job's would end before a lost answer is asked for again. */
  async checkWait(awaited: string[]): Promise<void> {
    this.#credential ??= this.#askForCredential();
    const { keys } = await this.#credential;
    const beyond = awaited.find((key) => !keys.some((pattern) => covers(pattern, key)));
    if (beyond === undefined) return;
    const message = `the job of ${this.lease.grant.key} cannot wait for ${beyond}, which lies beyond its scope`;
    throw failure("forbidden", message, `wait within ${keys.join(", ")}, or widen the scope`);
  }

  /** The worker has claimed the item under its own token, so this reads a trigger's copy in the input again as the job may see it. */
  async withholdInput(): Promise<void> {
    const { grant, job } = this.lease;
    const { value: shown } = await this.send("GET", `keys/${grant.key}@${grant.posted_version ?? grant.version}`, { signal: job.signal });
    if (!shown?.withheld || isDeepStrictEqual(shown, grant.input)) return;
    this.#withheldCause = shown.key;
    grant.input = shown;
    if (!grant.posted_version) grant.value = shown;
    const lack = `${shown.key} lies beyond the job's scope, so the input lacks the trigger's copy of it`;
    grant.input_warnings = [...(grant.input_warnings ?? []), `${lack}; post the item into that key's group, or widen the scope`];
  }

  /** The worker fetches files under its own token, so the board cannot withhold them. Without a prerequisite, they are the input's. */
  async checkFiles(prerequisite: string | undefined, ref: string): Promise<void> {
    let beyond = this.#withheldCause;
    if (prerequisite) {
      this.#credential ??= this.#askForCredential();
      const { keys } = await this.#credential;
      const result = ref.replace(/@.*/, "");
      beyond = keys.some((pattern) => covers(pattern, result)) ? undefined : result;
    }
    if (!beyond) return;
    const message = `${this.lease.grant.key} needs the files of ${prerequisite ?? beyond}, which its scope does not reach`;
    throw failure("forbidden", message, `add ${beyond} to the worker's scope, if the job may read it`);
  }

  async #askForCredential(): Promise<Credential> {
    try {
      const { token, keys } = await this.lease.send("POST", "credential", { body: this.scope });
      this.onToken(token);
      return { token, keys };
    } catch (error) {
      this.#credential = undefined; // The next call asks again.
      throw error;
    }
  }

  /** They would give another thread the worker's token. */
  override directions(): never {
    throw failure("forbidden", "a job with a scope gets no locks", "keep what its group shares in the keys of its scope");
  }

  override warnSeldom(subject: string, message: string): void {
    this.lease.session.warnSeldom(subject, message);
  }

  override holdWritesFor(start: Promise<unknown>): void {
    this.lease.session.holdWritesFor(start);
  }
}
