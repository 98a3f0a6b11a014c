// Package main is raftboard, the one binary: a node, the command line for people and scripts,
// the demo and the load that measures a cluster.
//
// A command is a thin adapter: flags become one typed operation, the client sends it, the Result
// becomes one answer on stdout. What was refused goes to stderr with at most one hint, and the
// process ends with a status that says which kind of refusal it was (package exitcode). Nothing is
// remembered between two commands and nothing depends on the directory they run in: who calls,
// which board and which loop come from flags or RAFTBOARD_ variables.
//
// This package only handles signals and builds the tree of commands. Each group of commands is a package
// under internal, and internal/cli holds what they share. The tests here run the whole binary.
package main
