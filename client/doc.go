// Package client is the Go client of raftboard. Begin with [raftboard/client/typed], which needs no protobuf types.
//
// A work queue takes four calls. [Dial] makes a client, [Board.PostAll] posts items, [Board.Work] runs a
// function for each item on any number of machines, and [Board.Results] reads what the function returned:
//
//	c, err := client.Dial(client.Config{Endpoints: []string{"127.0.0.1:8970"}, As: "ann"})
//	board := c.Board("default")
//	_, err = board.PostAll(ctx, items, client.PostAllOptions{})
//	err = board.Work(ctx, client.WorkOptions{Pattern: "claims/*", MaxAttempts: 3, UntilEmpty: true}, work)
//	for item, err := range board.Results(ctx, "claims/*", client.ReadOptions{}) { … }
//
// The example of the package is the whole program. The command `raftboard dev` starts a node for it.
//
// # The core
//
// Most programs need only these ten methods. Each has an example.
//
//   - [Board.PostAll] posts items, with priorities, delays and prerequisites.
//   - [Board.Work] claims items, renews their leases, and completes or retries them.
//   - [Board.Results] reads the finished items.
//   - [Board.Purge] removes finished items.
//   - [Board.Get] reads a key.
//   - [Board.Set] writes a key if it is still at the version that you read.
//   - [Board.Mutate] reads, changes and writes a key, and retries a conflict three times.
//   - [Board.Append] adds to a list, and never conflicts.
//   - [Board.Txn] changes several keys together or not at all.
//   - [Board.Watch] follows changes, also across the failure of a node.
//
// # Other jobs
//
//   - To post a few items in one commit, or only while you hold a lease, use [Board.Enqueue].
//   - To claim a key yourself, use [Board.OpenLoop] and [Loop.Claim]. End the lease with [Lease.Complete],
//     [Lease.Fail], [Lease.Postpone] or [Lease.GiveBack].
//   - To work on several items in one call, as in batch inference, use [Board.WorkBatch].
//   - To attach files to items, results and findings, start at [Board.Upload].
//   - To steer posted work, use [Board.Cancel], [Board.Retry] and [Board.Edit]. To pause or limit a queue,
//     use [Board.SetQueue].
//   - To let a model use the board, offer it [Board.Tools] and run its calls with [Loop.UseTool].
//   - To pass work through stages, start at [Board.WritePhase].
//   - To edit shared files, start at [Loop.CreateFile].
//   - To hold a conversation, use [Loop.Say], [Board.Project] and [Board.Delta].
//   - To manage boards, tokens and nodes, see the methods of [Client] and [Cluster].
//
// The directory examples holds whole programs.
//
// # Errors
//
// A call that has not done its job returns an [*Error], which carries the node's Result. Test it with errors.Is, for
// example against [ErrConflict], [ErrHeld], [ErrForbidden] or [ErrStaleLease].
//
// The client finds the leader by itself. If an answer is lost, it repeats the call under the same identity,
// so the call takes effect once. If time runs out, the error is [ErrUnavailable], and it also says whether
// the write may have happened ([ErrUnknown]) or cannot have ([ErrNotDone]).
//
// # Leases
//
// A [Loop] is one worker's session on a board, and it owns that worker's leases. The client renews them
// until the context of the claim ends. Each [Lease] also keeps its own deadline, counted from before the
// last acknowledged renewal was sent. So its context ends no later than the nodes may give the item to
// somebody else, even if no node can be reached. The board refuses what the old holder writes after that,
// because it compares lease generations and not clocks.
//
// The context also ends when the item is cancelled ([ErrItemCancelled]), or when the attempt is over its time
// limit ([ErrTimeLimit]).
//
// # Promises
//
// A [Client] is safe for any number of goroutines, and [Client.Close] frees what it holds here and on the
// board. No call outlives its context. An endpoint that drops packets costs a call one try, and never all
// its time. Reads never go backwards, and every queue has a bound.
package client
