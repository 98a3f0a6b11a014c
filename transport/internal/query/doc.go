// Package query answers read requests. Each answer comes from one View, and some also use the wall clock. The package knows
// nothing of leaders or connections. It also checks that a request is well formed and within the scope of its credential.
//
// Answer in read.go leads to the function for each query. The files index*.go keep the search indexes, which are the
// only state of the package.
package query
