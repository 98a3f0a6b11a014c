// Package keyset numbers the keys of a long list, and matches keys without the state machine.
//
// A key in a Set takes about 12 bytes beside its text, where a map
// and a slice of strings take about 70, and the garbage collector has no pointers to follow.
package keyset
