package client

import (
	"errors"
	"fmt"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// ErrRevWentBack says that a board is at a lower revision than it had shown to this handle, although it was neither
// restored nor created again: the cluster has lost acknowledged writes. The error is an ErrReset too, and the handle
// refuses every later call. A write that gets it may have been done.
var ErrRevWentBack = errors.New("the board's revision went backwards")

// seenRev is the board's incarnation and revision as a handle knew them when a call began. The call's answer is compared with this,
// because a revision that the handle learned later may rightly be newer than that answer.
type seenRev struct {
	incarnation string
	rev         uint64
}

// beginCall returns the revision that the answer to a new call must reach. It returns an error if this handle
// has already seen the revision go back.
func (b *Board) beginCall() (seenRev, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.wentBack != "" {
		return seenRev{}, wentBackError(b.wentBack)
	}
	return seenRev{b.incarnation, b.rev}, nil
}

// checkResult checks that the answer to a command is not behind seen. A replayed answer and the end of a wait may name an earlier commit.
func (b *Board) checkResult(seen seenRev, cmd *boardpb.Command, res *boardpb.Result) error {
	mayBeEarlier := res.Replayed || waitOf(cmd) > 0
	if res.Rev == 0 || res.Code == boardpb.Code_CODE_RESET || mayBeEarlier {
		return nil
	}
	return b.checkRev(seen, cmd.Incarnation, res.Rev)
}

// checkRead checks that the answer to a read is not behind seen. Only a linearizable read of the present must show
// the newest revision. A diff shows the revision at which it ends.
func (b *Board) checkRead(seen seenRev, opts ReadOptions, got *wirepb.ReadResponse) error {
	mayLag := opts.Consistency == AtLeast || opts.Consistency == Stale
	ofThePast := opts.AtRev != 0 || got.GetDiff() != nil
	if mayLag || ofThePast {
		return nil
	}
	return b.checkRev(seen, got.Incarnation, got.Rev)
}

// explainRefusal returns ErrRevWentBack if a node refuses to resume a watch because the board is now at a lower revision than the
// watch has already delivered. It returns any other error unchanged.
func (w *Watch) explainRefusal(err error) error {
	w.mu.Lock()
	resumed := w.confirmed
	w.mu.Unlock()
	e, refused := errors.AsType[*Error](err)
	refusesFromRev := refused && e.Result.Field == "from_rev" && errors.Is(err, ErrBadRequest)
	if resumed && refusesFromRev {
		if fell := w.b.checkRev(seenRev{w.b.Incarnation(), w.next - 1}, e.Result.Incarnation, e.Result.Rev); fell != nil {
			return fell
		}
	}
	return err
}

func (b *Board) checkRev(seen seenRev, incarnation string, rev uint64) error {
	if incarnation == "" || incarnation != seen.incarnation || rev >= seen.rev {
		return nil
	}
	message := fmt.Sprintf("board %s went back from rev %d to rev %d: the cluster has lost acknowledged writes", b.name, seen.rev, rev)
	b.mu.Lock()
	b.wentBack = message
	b.mu.Unlock()
	b.wasReset()
	return wentBackError(message)
}

func wentBackError(message string) error {
	return &Error{cause: ErrRevWentBack, Result: &boardpb.Result{Code: boardpb.Code_CODE_RESET, Field: "rev", Message: message,
		Hint: "a node was probably started from an old copy of its data: stop your workers, and follow docs/lost-writes.md"}}
}
