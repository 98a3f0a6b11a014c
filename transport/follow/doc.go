// Package follow reads the states, progress, pieces and ending of a run, in order. A run is an item, with its descendants if the
// reader asks for them.
//
// The board keeps no list of these events, and its feed plays no part. They are derived from what each item has anyway: the
// earlier states of its lease, which have revs, and its pieces and progress, which have places in the board's order of posting.
// Both rise across the whole board, so a cursor of a few numbers serves any number of children, on any node.
package follow
