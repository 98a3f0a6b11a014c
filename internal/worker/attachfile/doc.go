// Package attachfile finds the files of this machine that are to be attached, and checks them against a board's limits
// before any is sent. The Go client and the command line each make their own kind of error of its refusals.
package attachfile
