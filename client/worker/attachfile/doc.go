// Package attachfile finds the files of this machine that are to be attached, and checks them against a board's limits
// before any is sent. The Go client and the command line each make their own kind of error of its refusals.
//
// Its Cache lets a worker download a file once, however many of its items have it. The cached files are open but have no
// names, so no job finds them, and they go with the process however it ends. Each job gets a copy of its own.
package attachfile
