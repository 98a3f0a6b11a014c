// Package cli holds what the commands of raftboard share. Globals are the flags that every command has,
// Console is input and output, and Remote calls the cluster. Completer answers the shell, and Reporter
// explains a failure. Leaf and Noun build a command. The package knows no group of commands.
package cli
