// Package ordered has the two ordered containers of the state, both made for keys that mostly rise.
// A Tree maps strings to values, and gives readers cheap copies. A List is a set that only one goroutine uses.
package ordered
