// Package attempts has the rules for what workers tell about their attempts, from feature level 4 on.
//
// It stores reports, and decides when a worker must leave an item to others or back off. The board makes these
// decisions, and not each client, because only the board knows who else serves a queue and how they fare.
//
// A worker backs off only if another worker of the queue is not failing too, if an agent or a script has completed an item
// within the last minute, or if it has --require-finish. Without that flag, its pauses stay within 4 s until somebody else
// completes an item. The failures of one batch count as one. An item that the job parks early, or that has also failed on
// another host since its last retry, does not count. While a healthier worker serves the queue, the worker gets an item's
// last attempt only an hour after its own last failure.
//
// A worker sends at most one bounded report a second for all its slots, and a short job's log rides on its completion.
package attempts
