// Sends the requests of postAll. An item that exists stays as it is, so the call is refused if its value is not the one in the list.
import { itemJson } from "./backlog.js";
import { failure, hasCode, RaftboardError } from "./errors.js";
import { backoff, now, pause } from "./time.js";
import type { Answer, Item, Posted } from "./types.js";

type SendItems = (body: Answer) => Promise<Posted>;

const OTHER_VALUE_FIX = "use new keys, leave those items out, or change them with `raftboard edit`";

/** `bodies` are the requests for the list. On a full board, each waits for `waitMs`. */
export async function postList(send: SendItems, list: Item[], bodies: Answer[], waitMs: number, signal?: AbortSignal): Promise<Posted> {
  const total = { posted: 0, existing: 0, different: 0 };
  for (const body of bodies) {
    let answer: Posted | undefined;
    for (let failures = 0, deadline = now() + waitMs; !answer; failures++) {
      try {
        answer = await postBatch(send, list, body);
      } catch (error) {
        if (!hasCode(error, "limit_board_bytes") || now() >= deadline) throw withProgress(error, body.backlog.offset, total);
        await pause(backoff(failures), signal);
      }
    }
    for (const name of ["posted", "existing", "different"] as const) total[name] += answer[name];
    if (!total.different) continue;
    const message = `${total.different} of the items exist with another value, which stays; this call has posted ${total.posted} others`;
    throw failure("conflict", message, OTHER_VALUE_FIX, total);
  }
  return total;
}

function withProgress(error: unknown, taken: number, total: Posted): unknown {
  if (!(error instanceof RaftboardError) || !taken) return error;
  const hint = `the board has taken ${taken} of the items: mend the cause, and post the list again to add the rest`;
  return new RaftboardError({ ...error.details, posted: total.posted, hint, proposed: "unknown" });
}

/**
 * With accept_identical, the board refuses the whole batch if an item differs, so nothing begins to run on the wrong prerequisite.
 * But it also refuses an item that differs only in an option, such as a priority that somebody has edited. That batch is sent again.
 */
async function postBatch(send: SendItems, list: Item[], body: Answer): Promise<Posted> {
  // The board itself refuses a child under a taken key, which accept_identical would let the job adopt.
  if (body.child) return send({ ...body, skip_existing: true });
  try {
    return await send({ ...body, accept_identical: true });
  } catch (error) {
    const item = hasCode(error, "conflict") && list.find(({ key }) => key === error.details.key);
    if (!item) throw error;
    const { key } = item;
    const compared = await send({ items: [itemJson(item)], skip_existing: true });
    if (!compared.different) return send({ ...body, skip_existing: true });
    const effect = body.backlog.offset ? "" : "nothing was posted, because ";
    throw failure("conflict", `${effect}${key} exists with another value`, OTHER_VALUE_FIX, { key });
  }
}
