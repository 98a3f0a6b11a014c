// Calls to the node. The token stays in this tab's storage and travels only in a header or a body, never in a URL.

const READ_TIMEOUT_MS = 8000; // A read fails if no byte arrives for this long. That is longer than a node waits for a majority.
const WRITE_TIMEOUT_MS = 60000; // A change of very many items may take longer. Its repeat then goes on with the rest.
const STREAM_SILENCE_MS = 45000;

/** A refusal by the node. The status is 0 if the node did not answer. */
export class Problem extends Error {
  /** @param {number} status @param {Partial<ProblemBody>} body */
  constructor(status, body) {
    super(body.detail || body.title);
    this.status = status;
    this.body = body;
  }
}

/** @param {unknown} error */
export const asProblem = (error) => (error instanceof Problem ? error : new Problem(-1, { detail: String(error) }));

export const token = () => sessionStorage.getItem("token");

/** Starts the page afresh, so that nothing of the previous user remains. @param {string} [value] */
export function switchToken(value) {
  sessionStorage.clear();
  if (value) sessionStorage.setItem("token", value);
  location.reload();
}

/** Leaves out empty values, and repeats the name of a list for each of its values. @param {Params} params */
export function queryString(params) {
  const pairs = Object.entries(params).flatMap(([name, value]) => [value || []].flat().map((v) => [name, String(v)]));
  return pairs.length ? `?${new URLSearchParams(pairs)}`.replaceAll("%2F", "/") : "";
}

/** @param {string} board @param {string} path A path of the board, or with a leading slash one under /v1. */
export function urlOf(board, path) {
  const segments = path.startsWith("/") ? path.slice(1).split("/") : ["boards", board, ...path.split("/")];
  // The browser would resolve "." and "..", so a crafted link to the dashboard could make it call another route.
  if (segments.some((s) => s === "." || s === "..")) throw new Problem(400, { detail: "a name cannot be . or .." });
  return new URL(`../v1/${segments.map(encodeURIComponent).join("/")}`, location.href).href;
}

/** Parses JSON without rounding numbers such as 64-bit ids. @param {string} text */
export function parse(text) {
  const { rawJSON } = /** @type {{rawJSON?: (text: string) => unknown}} */ (JSON);
  /** @type {(key: string, value: unknown, context?: {source?: string}) => unknown} */
  const keepDigits = (_, value, context) => {
    if (typeof value !== "number" || !rawJSON) return value;
    return context?.source && context.source !== String(value) ? rawJSON(context.source) : value;
  };
  return JSON.parse(text, keepDigits);
}

/**
 * Calls fetch with the token. Without the header Raftboard-Attachments, the node would count items with files as assigned to others.
 * @param {string} url @param {RequestInit} init
 */
const send = (url, init) =>
  fetch(url, {
    ...init,
    cache: "no-store",
    headers: { "Raftboard-Attachments": "true", ...(token() ? { Authorization: `Bearer ${token()}` } : {}), ...init.headers },
  });

let proxied = false;

/** Whether the answers come through a proxy, which names itself in a header that a node does not send. */
export const behindProxy = () => proxied;

/** Reads a body, and calls `onProgress` for each part of it. @param {Response} response @param {() => void} onProgress */
async function textOf(response, onProgress) {
  const chunks = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let text = ""; ;) {
    onProgress();
    const chunk = await chunks?.read();
    if (!chunk || chunk.done) return text;
    text += chunk.value;
  }
}

/**
 * Sends a request, and returns the JSON of its answer, or else what `read` makes of it. Every failure is thrown as a Problem.
 * @param {string} url @param {RequestInit} init @param {(response: Response) => Promise<unknown>} [read] Takes an answer that is not JSON.
 */
async function call(url, init, onProgress = () => {}, read = undefined) {
  let detail = "the node did not answer";
  try {
    const response = await send(url, init);
    proxied = response.headers.has("Server");
    if (!response.ok && !response.headers.get("Content-Type")?.includes("json")) {
      if (response.status === 413) {
        throw new Problem(413, { detail: "a proxy refused the request as too large", hint: "raise its limit on request bodies to 4 MiB" });
      }
      detail += `, and a proxy answered ${response.status}`;
    }
    if (response.ok && read) return await read(response);
    const body = parse(await textOf(response, onProgress)); // fails on a proxy's error page
    if (!response.ok) throw new Problem(response.status, body);
    return body;
  } catch (error) {
    throw error instanceof Problem ? error : new Problem(0, { detail });
  }
}

/** @param {string} board @param {AbortSignal[]} signals @param {(response: Response) => void} [onAnswer] @returns {Get} */
export const reader =
  (board, signals = [], onAnswer = undefined) =>
  async (path, params = {}) => {
    const silence = new AbortController();
    let timer = 0;
    const onProgress = () => {
      clearTimeout(timer);
      timer = setTimeout(() => silence.abort(), READ_TIMEOUT_MS);
    };
    onProgress();
    const signal = AbortSignal.any([...signals, silence.signal]);
    /** @param {Response} response */
    const read = async (response) => {
      onAnswer?.(response);
      return parse(await textOf(response, onProgress));
    };
    return call(urlOf(board, path) + queryString(params), { signal }, onProgress, read).finally(() => clearTimeout(timer));
  };

/**
 * Sends a request with a body once. A board refuses it if it was replaced after the user saw it.
 * @param {Session} session @param {string} path @param {object | undefined} body @param {WriteOptions & {key?: string}} options
 */
export const request = ({ board, counts }, path, body, { method = "POST", as, key } = {}) =>
  call(urlOf(board, path), {
    method,
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(WRITE_TIMEOUT_MS),
    headers: {
      "Content-Type": "application/json",
      ...(counts?.incarnation ? { "Raftboard-Incarnation": counts.incarnation } : {}),
      ...(as ? { "Raftboard-As": as } : {}),
      ...(key ? { "Idempotency-Key": key } : {}),
    },
  });

/** Asks what a write would do. A real one goes through `useWrites`. @param {Session} session @param {string} path @param {object} body */
export const dryRun = (session, path, body) => request(session, path, { ...body, dry_run: true });

/**
 * @param {Session} session @param {Params} params @param {ArrayBuffer} body @param {AbortSignal} signal
 * @returns {Promise<Answer<"uploadAttachment", "attachment"> & Required<Answer<"uploadAttachment", "stored" | "resume">>>}
 */
export const sendPiece = ({ board }, params, body, signal) =>
  call(urlOf(board, "uploads") + queryString(params), {
    method: "POST",
    body,
    signal,
    headers: { "Content-Type": "application/octet-stream" },
  });

/** @param {Session} session @param {string} ref @param {string} name */
const fileURL = ({ board }, ref, name) => urlOf(board, "download") + queryString({ ref, name });

/**
 * Reads the start of an attachment. If the file is damaged, the node breaks the answer off, and explains when it is asked for the rest.
 * @param {Session} session @param {string} ref @param {string} name @param {number} length
 */
export async function readStart(session, ref, name, length) {
  /** @type {BlobPart[]} */
  const parts = [];
  let got = 0;
  /** @param {Response} response */
  const read = async ({ status, body }) => {
    const chunks = body?.getReader();
    if (status !== 206) [parts.length, got] = [0, 0]; // a proxy has dropped the Range header, so the file starts from its first byte again
    for (const start = got; got < length;) {
      const chunk = await chunks?.read().catch(() => undefined);
      if (!chunk?.value) {
        // The answer has ended. If it brought some bytes of the range, the loop below asks for the rest.
        if (status === 206 && got > start) return;
        throw new Problem(0, {
          detail: `the transfer of ${name} broke off`,
          hint: "try again, or run raftboard attachments check --verify",
        });
      }
      parts.push(chunk.value);
      got += chunk.value.length;
    }
    if (status !== 206) await chunks?.cancel();
  };
  while (got < length) await call(fileURL(session, ref, name), { headers: { Range: `bytes=${got}-${length - 1}` } }, undefined, read);
  return new Blob(parts).slice(0, length);
}

/**
 * Downloads by submitting a form, because only then does the browser both send a token and stream the file to disk.
 * @param {Session} session @param {string} ref @param {Attachment} file
 */
export async function saveFile(session, ref, { name }) {
  const action = fileURL(session, ref, name);
  // A refusal of the form would replace the page, so a request for one byte checks first.
  await call(action, { headers: { Range: "bytes=0-0" } }, undefined, async ({ body }) => body?.cancel());
  const form = Object.assign(document.createElement("form"), { method: "post", action });
  form.append(Object.assign(document.createElement("input"), { type: "hidden", name: "access_token", value: token() ?? "" }));
  document.body.append(form);
  form.submit();
  form.remove();
}

/**
 * Calls `changed` when an event stream opens and when events arrive, until it ends. EventSource cannot send a token.
 * @param {string} url @param {AbortSignal} signal @param {() => void} changed
 */
export async function watch(url, signal, changed) {
  const response = await send(url, { signal, headers: { Accept: "text/event-stream" } });
  if (!response.ok || !response.body) return;
  changed();
  const chunks = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ;) {
    const silence = setTimeout(() => chunks.cancel(), STREAM_SILENCE_MS);
    const { value, done } = await chunks.read().finally(() => clearTimeout(silence));
    if (done) return;
    const messages = (rest + value).split("\n\n");
    rest = messages.pop() ?? "";
    if (messages.some((message) => message.startsWith("id:"))) changed(); // only a real event begins with its id
  }
}
