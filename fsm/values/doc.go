// Package values is how the state machine keeps large values outside its memory. The log and the snapshots stay the
// only truth: a node fills its Store anew at each start, and no result or digest depends on what is in it.
package values
