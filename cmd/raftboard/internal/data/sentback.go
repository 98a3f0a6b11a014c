package data

import (
	"context"
	"fmt"
	"os"

	"raftboard/client"
	"raftboard/client/jsonform"
	wirepb "raftboard/transport/pb"
)

// getRef reads a key or one of its versions, with a special case for an item whose result was sent back by a
// retry. The old result is then still the newest version of the item's key. The item's own job runs "get
// $RAFTBOARD_KEY" to read its input, so it gets the input instead. Anybody else gets the old result with a
// note.
func (a *app) getRef(ctx context.Context, b *client.Board, ref string, atRev uint64) (*wirepb.GetAnswer, client.Read, error) {
	opts := a.remote.ReadingAt(atRev)
	answer, read, err := jsonform.GetRef(ctx, b, ref, opts)
	item := answer.GetLease()
	shown := fmt.Sprintf("%s@%d", item.GetKey(), answer.GetEntry().GetVersion())
	if item.GetPostedVersion() == 0 || item.GetRetried().GetResultRef() != shown {
		return answer, read, err
	}
	input := fmt.Sprintf("%s@%d", item.Key, item.PostedVersion)
	if input == shown {
		return answer, read, err
	}
	isOwnItem := item.Key == os.Getenv("RAFTBOARD_KEY") && item.Loop == os.Getenv("RAFTBOARD_LOOP")
	if isOwnItem {
		own, _, err := jsonform.GetRef(ctx, b, input, opts)
		if err == nil {
			own.Lease, own.Mode = item, answer.Mode
		}
		return own, read, err
	}
	if !a.console.Out.Machine() {
		a.console.Suggest("note: $shown is a result that was sent back; the input is {get $input}", shown, input)
	}
	return answer, read, err
}
