package steer

import (
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A cancel, retry or edit with a long list of keys comes as several commands, called parts. Each part names the first key of
// the next part in NextKey. The board grants no claim in between, so the list acts as one command. While the board waits for the
// next part, it stores the command with nothing but NextKey in its selection. Txn.Steering returns the stored command.

// endPart is called when the Txn's command has dealt with all its items. It makes the board wait for the next part, if any.
func endPart(x *state.Txn) {
	if nextKey := selectionOf(x.Command()).NextKey; nextKey != "" {
		awaited := proto.CloneOf(x.Command())
		*selectionOf(awaited) = boardpb.Selection{NextKey: nextKey}
		x.AwaitSteering(awaited)
	} else if x.Steering() != nil {
		x.PutSteering(nil)
	}
}

// awaitedKey is the first key of the part that a stored command waits for. It is "" if the stored command waits for no part, but
// is the rest of a command that did not fit into one commit.
func awaitedKey(stored *boardpb.Command) string {
	if items := selectionOf(stored); len(items.GetKeys()) == 0 {
		return items.GetNextKey()
	}
	return ""
}

// isAwaitedPart tells whether the board is waiting for the Txn's command.
func isAwaitedPart(x *state.Txn) bool {
	items, stored := selectionOf(x.Command()), x.Steering()
	if stored == nil || len(items.GetKeys()) == 0 {
		return false
	}
	beginsPart := !items.DryRun && items.From == "" && items.Keys[0] != ""
	return beginsPart && items.Keys[0] == awaitedKey(stored) && state.Principal(stored.Actor) == state.Principal(x.Command().Actor)
}
