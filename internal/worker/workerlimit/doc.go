// Package workerlimit keeps a worker's attempt limit from parking an item that the job releases.
//
// A worker gives its limit to the board with each claim, so that an item which kills the worker is parked. The board
// applies a claim's limit to a release too, but a worker's limit is for failures only. So the holder lifts the
// limit before it releases. The attempt still counts, and the namespace's limit still applies.
package workerlimit
