import { markUncaughtPermanent } from "./uncaught.js";

export { Board, connect } from "./board.js";
export { PauseWorker, Permanent, RaftboardError, RetryAfter, Suspended, WaitFailed } from "./errors.js";
export * as default from "./index.js";
export type * from "./types.js";

markUncaughtPermanent();
