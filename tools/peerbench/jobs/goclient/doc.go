// Command goclient is the Go client of the benchmark of jobs. It must also build in the tree of release 0.5.0.
package main
