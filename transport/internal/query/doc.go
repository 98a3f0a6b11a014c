// Package query answers read requests. Each answer is a pure function of one View, so the package knows nothing of
// leaders, fences or connections. It also checks that a request is well formed and within the scope of its credential.
package query
