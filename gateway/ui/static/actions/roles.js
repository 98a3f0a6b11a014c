// The roles that enable a button. They only guide the user, because the node checks every request itself.

/** They may change every item and the rules of queues. */
export const LEADS = ["operator", "orchestrator"];

/** They may post items, and change those that they posted. */
export const WRITERS = ["worker", ...LEADS, "supervisor", "digester"];
