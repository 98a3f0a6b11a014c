// Package memfile is a file in memory for the store of large values, so that tests can have thousands of stores and
// need not close them. It also counts reads, and can be damaged or run out of space.
package memfile
