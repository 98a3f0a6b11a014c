// Package budget bounds the work of one log entry, because all boards wait for it.
//
// The size of an entry already bounds the work on what its commands list explicitly. This budget is for work that grows with
// the state instead, such as the items that one completion unblocks. Every node must stop at the same place, so a caller
// counts records by the prices here, and never counts time or anything that depends on a cache. The prices and limits are
// rules of feature level 4.
package budget
