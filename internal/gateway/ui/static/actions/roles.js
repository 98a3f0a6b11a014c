// Who gets which button. The node has the last word.

/** They may change every item and the rules of queues. */
export const LEADS = ["operator", "orchestrator"];

/** They may post items, and change those that they posted. */
export const WRITERS = ["worker", ...LEADS, "supervisor", "digester"];
