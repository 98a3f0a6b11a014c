// The one way in which the dashboard writes. Each request has an idempotency key. If its answer is lost, the same request goes out
// again under that key until the node answers, so it takes effect once and the user learns what it did.
import { asProblem, Problem, request } from "./api.js";
import { refreshAll, sleep } from "./live.js";
import { useState } from "./third_party/hooks.js";
import { html } from "./widgets.js";

const REPEAT_AFTER_MS = 1000;
/** The board forgets a key after an hour, and would then take a repeat for a new request. */
const REPEAT_FOR_MS = 30 * 60_000;

/** A page without https has no `crypto.randomUUID`. */
const newKey = () => crypto.getRandomValues(new Uint32Array(4)).join("-");

/** A refusal for the caller's rate says nothing about an earlier try. @param {Problem} error @param {boolean} isRepeat */
const leavesDoubt = ({ status }, isRepeat) => status === 0 || status === 503 || (status === 429 && isRepeat);

/** Whether the user was never told what a write did. @param {Problem} error */
export const isUnconfirmed = (error) => error.body.proposed === "unknown";

const unconfirmed = () =>
  new Problem(0, {
    detail: "the node did not confirm this, but it may have happened",
    hint: "look before you repeat it",
    proposed: "unknown",
  });

/** @param {Session} session @param {() => void} onDoubt @param {() => boolean} isWanted @returns {Write} */
const writer = (session, onDoubt, isWanted) => async (path, body, options) => {
  const key = newKey();
  const deadline = Date.now() + REPEAT_FOR_MS;
  for (let isRepeat = false; ; isRepeat = true) {
    try {
      return await request(session, path, body, { ...options, key });
    } catch (error) {
      if (!leavesDoubt(asProblem(error), isRepeat)) throw error;
    }
    onDoubt();
    await sleep(REPEAT_AFTER_MS);
    if (!isWanted() || Date.now() > deadline) throw unconfirmed();
  }
};

/**
 * Gives a form the means to write. `perform` runs one action of the user, and throws its error. Meanwhile the form is `busy`, and
 * `inDoubt` once an answer is overdue. Repeats end when `isWanted` says so.
 * @param {() => boolean} isWanted
 */
export function useWrites(isWanted = () => true) {
  const [state, setState] = useState(/** @type {{busy?: boolean, inDoubt?: boolean}} */ ({}));
  /** @template T @param {Session} session @param {(write: Write) => Promise<T>} action */
  async function perform(session, action) {
    setState({ busy: true });
    try {
      return await action(writer(session, () => setState({ busy: true, inDoubt: true }), isWanted));
    } finally {
      setState({});
      refreshAll();
    }
  }
  return { ...state, perform };
}

export const doubtNotice = () =>
  html`<p class="notice warn" role="status"><b>The node has not confirmed this yet.</b>
    <span>The page keeps asking, and it will take effect only once.</span></p>`;

/** The toast after a write whose form is gone. @param {string} what @param {Problem} error */
export const failureText = (what, error) =>
  isUnconfirmed(error)
    ? `${what} was not confirmed, but may have happened. Look before you repeat it.`
    : `${what} failed: ${error.message}`;
