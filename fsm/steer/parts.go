package steer

import (
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A long list of keys comes as several commands, each of which names the first key of the next. The board grants
// nothing in between, so the list acts as one command. Meanwhile it stores the command with only that key as its selection.

// endPart follows the last step of the Txn's command.
func endPart(x *state.Txn) {
	if nextKey := selectionOf(x.Command()).NextKey; nextKey != "" {
		awaited := proto.CloneOf(x.Command())
		*selectionOf(awaited) = boardpb.Selection{NextKey: nextKey}
		x.AwaitSteering(awaited)
	} else if x.Steering() != nil {
		x.PutSteering(nil)
	}
}

// awaitedKey is the first key of the part that a stored command waits for, or "" if it is a step.
func awaitedKey(stored *boardpb.Command) string {
	if items := selectionOf(stored); len(items.GetKeys()) == 0 {
		return items.GetNextKey()
	}
	return ""
}

// isAwaitedPart tells whether the board is waiting for the Txn's command.
func isAwaitedPart(x *state.Txn) bool {
	items, stored := selectionOf(x.Command()), x.Steering()
	return stored != nil && len(items.GetKeys()) > 0 && !items.DryRun && items.From == "" &&
		items.Keys[0] != "" && items.Keys[0] == awaitedKey(stored) && state.Principal(stored.Actor) == state.Principal(x.Command().Actor)
}
