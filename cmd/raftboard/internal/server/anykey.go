package server

import (
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// sayDeclared tells the user that a node under `dev --any-key` has declared a namespace, because a write needed one. It prints the
// equivalent command, and the one that undoes it. Like the commands that dev prints at its start, they rely on
// the variables that dev tells the user to export.
func (a *app) sayDeclared(board string, ns *boardpb.Namespace, rolesByName bool) {
	command := "raftboard board settings"
	if board != state.DefaultBoard {
		command += " -b " + hint.Quote(board)
	}
	if rolesByName {
		command += " --as operator-1"
	}
	a.console.Warn("Declared a namespace: %[1]s %[2]s\n  To undo that and delete its keys: %[1]s --remove %[3]s --yes",
		command, hint.Quote(ns.Pattern+":mode="+jsonform.ModeWord(ns.Mode)), hint.Quote(ns.Pattern))
}
