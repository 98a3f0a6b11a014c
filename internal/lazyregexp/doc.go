// Package lazyregexp holds regular expressions that are compiled when they are first used.
//
// A global regexp.MustCompile costs every start of every command, although most commands never use it.
// A test in the root package refuses those, and compiles each expression that is given to New.
package lazyregexp
