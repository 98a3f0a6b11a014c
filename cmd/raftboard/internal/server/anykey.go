package server

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/errors/hint"
	"raftboard/internal/format/jsonform"
)

// sayDeclared prints the command that the node ran for a first write, and the one that undoes it.
// Like the commands in the banner, they count on the variables that it tells the user to export.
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
