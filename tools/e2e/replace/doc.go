// Package replace moves a running local cluster to new nodes on new ports, for the tests of clients that must follow it.
package replace
