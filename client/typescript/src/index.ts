export { Board, connect } from "./board.js";
export { PauseWorker, Permanent, RaftboardError, RetryAfter } from "./errors.js";
export * as default from "./index.js";
export type * from "./types.js";
