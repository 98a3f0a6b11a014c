// Package limits has the numbers of feature level 4 and later that only the state machine needs.
// They decide results, so a new value needs a new level. The limits of earlier levels are in fsm/state,
// and those that a client must know are in fsm/pb.
//
// A [Budget] bounds the work of one log entry, because all boards wait for it.
//
// The size of an entry already bounds the work on what its commands list explicitly. This budget is for work that grows with
// the state instead, such as the items that one completion unblocks. Every node must stop at the same place, so a caller
// counts records by the prices here, and never counts time or anything that depends on a cache. The prices and limits are
// rules of feature level 4.
package limits
