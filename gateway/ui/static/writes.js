// The one way in which the dashboard writes. Each request has an idempotency key. If its answer is lost, the same request goes out
// again under that key until the node answers, so it takes effect once and the user learns what it did.
import { asProblem, Problem, request } from "./api.js";
import { visible } from "./format.js";
import { refreshAll, sleep } from "./live.js";
import { useState } from "./third_party/hooks.js";
import { html } from "./widgets.js";

const REPEAT_AFTER_MS = 1000;
/** The board forgets a key after an hour, and would then take a repeat for a new request. */
const REPEAT_FOR_MS = 30 * 60_000;
/** A request that has certainly not happened is repeated only for as long as a failover may take. */
const FAILOVER_MS = 30_000;

/** A page without https has no `crypto.randomUUID`. */
const newKey = () => crypto.getRandomValues(new Uint32Array(4)).join("-");

/** @param {Problem} error @param {boolean} mayHaveHappened A refusal for the caller's rate says nothing about such an earlier try. */
const isWorthRepeating = ({ status }, mayHaveHappened) => status === 0 || status === 503 || (status === 429 && mayHaveHappened);

/** Whether the user was never told what a write did. @param {Problem} error */
const isUnconfirmed = (error) => error.body.proposed === "unknown";

const unconfirmed = () =>
  new Problem(0, {
    detail: "the node did not confirm this, but it may have happened",
    hint: "look before you repeat it",
    proposed: "unknown",
  });

/** @param {Session} session @param {(error: Problem) => void} onDoubt @param {() => boolean} isWanted @returns {Write} */
const writer = (session, onDoubt, isWanted) => async (path, body, options) => {
  const [key, began] = [newKey(), Date.now()];
  let mayHaveHappened = false;
  for (;;) {
    try {
      return await request(session, path, body, { ...options, key });
    } catch (caught) {
      const error = asProblem(caught);
      if (!isWorthRepeating(error, mayHaveHappened)) throw error;
      mayHaveHappened ||= error.body.proposed !== "no";
      onDoubt(error);
      await sleep(REPEAT_AFTER_MS);
      const isOverdue = Date.now() - began > (mayHaveHappened ? REPEAT_FOR_MS : FAILOVER_MS);
      if (isOverdue || !isWanted()) throw mayHaveHappened ? unconfirmed() : error;
    }
  }
};

/**
 * Gives a form the means to write. `perform` runs one action of the user, and throws its error. Meanwhile the form is `busy`, and
 * `doubt` is the error of the last try. Repeats end when `isWanted` says so.
 * @param {() => boolean} isWanted
 */
export function useWrites(isWanted = () => true) {
  const [state, setState] = useState(/** @type {{busy?: boolean, doubt?: Problem}} */ ({}));
  /** @template T @param {Session} session @param {(write: Write) => Promise<T>} action */
  async function perform(session, action) {
    setState({ busy: true });
    try {
      return await action(writer(session, (doubt) => setState({ busy: true, doubt }), isWanted));
    } finally {
      setState({});
      refreshAll();
    }
  }
  return { ...state, perform };
}

/** @param {Problem} doubt */
export const doubtNotice = (doubt) =>
  html`<p class="notice warn" role="status"><b>The node has not confirmed this yet.</b><span>${visible(doubt.message)}</span>
    <span>The page keeps asking, and it will take effect only once.</span></p>`;

/** The toast after a write whose form is gone. @param {string} what @param {Problem} error */
export const failureText = (what, error) =>
  isUnconfirmed(error)
    ? `${what} was not confirmed, but may have happened. Look before you repeat it.`
    : `${what} failed: ${error.message}`;
