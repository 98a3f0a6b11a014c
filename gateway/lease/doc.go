// Package lease lets callers that keep no connection claim and finish work. All that they need to
// remember is a Handle, which every node accepts, over HTTP and over MCP.
//
// A lease belongs to a loop, which is the board's session of one worker or agent. A loop that
// claims its own key again is granted it again. A caller that names neither a loop nor an agent
// therefore gets a private loop for each claim. Nobody closes that loop: the board keeps it for as
// long as it holds a lease, and ends it a few seconds later.
//
// The board remembers the answer to an idempotency key by principal, whichever loop asks. A retry
// can therefore use any loop at any node, and then looks up the loop that holds the lease.
//
// A grant that was waited for is provisional until the gateway confirms it. If the caller or its
// node has gone, the grant lapses within seconds and costs the item no attempt.
//
// The items of a batch share one loop, and each has a Handle of its own. Only the first item of a batch
// is ever waited for, so the others are never provisional.
//
// Locks on paths are taken in the same way, and a LockHandle names all paths of a grant. They are never
// provisional, so if the caller and its node have both gone, a lock lasts for its full duration.
package lease
