// Package resultwait waits for the result of one item. The command line, HTTP and the typed Go client all use it.
//
// A watch says when to look, and a read gives the result. The item's events also prove that the result is the caller's,
// and not that of a later item under the same key.
package resultwait
