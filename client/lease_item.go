package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/advice"
)

// Input returns the value with which the item was posted, or nil if it was not posted. The value is JSON, so decode it with
// json.Unmarshal. It is the same as Value, unless a checkpoint or an earlier result has replaced the item's value. Input then reads
// the posted version from the key's history. If a board of an early release has dropped that version, Input returns ErrCompacted.
func (l *Lease) Input(ctx context.Context) ([]byte, error) {
	if withheld := l.withheldInput(); withheld != nil {
		return withheld.value, nil
	}
	return l.loop.b.InputOf(ctx, l.claimed)
}

// InputOf is Lease.Input for a caller that has only the Result that granted one key.
func (b *Board) InputOf(ctx context.Context, grant *boardpb.Result) ([]byte, error) {
	version := grant.GetPostedVersion()
	// PostedVersion is 0 if the current version is the input, or if the board knows no other.
	if version == 0 {
		if !grant.GetValueGone() {
			return grant.GetValue(), nil
		}
		version = grant.GetVersion() // the answer had no room for the value
	}
	// Read the newest version before version+1. That is the input, unless the board has dropped it.
	const limit = 1
	got, _, err := b.History(ctx, grant.GetKey(), limit, version+1, ReadOptions{})
	if err != nil && !errors.Is(err, ErrCompacted) && !errors.Is(err, ErrNotFound) {
		return nil, err
	}
	if entries := got.GetEntries(); len(entries) > 0 && entries[0].Version == version {
		if entries[0].Erased {
			return nil, &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: grant.GetKey(), Version: version, Field: boardpb.FieldErased,
				Message: fmt.Sprintf("the input of %s was erased", grant.GetKey()), Hint: "stop the job, because the erasure has cancelled its item"}}
		}
		return entries[0].Value, nil
	}
	return nil, &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_COMPACTED, Key: grant.GetKey(), Version: version,
		Message: fmt.Sprintf("the board no longer has %s@%d, the item's input", grant.GetKey(), version),
		Hint:    "post the item again with its original value, which restores the input"}}
}

// Needs lists the items that this one needed, each with the reference of its result.
func (l *Lease) Needs() []*boardpb.Need { return l.claimed.GetNeeds() }

// InputNotes tells how many of the work's inputs are gone or parked, and which are outdated or invalidated. It covers the item's
// input, earlier work on the item, and the results of its prerequisites. It is nil if all is well.
func (l *Lease) InputNotes() *boardpb.InputNotes { return l.claimed.GetInputNotes() }

// Retried tells who sent the item back, with which note, and what its earlier result was. It is nil
// if nobody did. The note is another's text, so quote it before a model reads it.
func (l *Lease) Retried() *boardpb.Retried { return l.claimed.GetRetried() }

// Attempt is the number of this attempt, from 1. Unlike Attempts, it starts again when a done item
// is retried.
func (l *Lease) Attempt() uint32 { return AttemptOf(l.claimed) }

// AttemptOf is Lease.Attempt for a caller that has only the Result that granted one key.
func AttemptOf(grant *boardpb.Result) uint32 {
	return cmp.Or(grant.GetAttempt(), boardpb.AttemptByHistory(grant.GetPrevious(), grant.GetAttempts()))
}

// Park fails the item and takes it out of the queue until somebody retries it.
func (l *Lease) Park(ctx context.Context, reason string) (*boardpb.Result, error) {
	op := &boardpb.Fail{Key: l.Key(), Generation: l.Generation(), Reason: l.loop.c.secrets().Mask(reason), Park: true}
	return l.close(ctx, &boardpb.Command{Op: &boardpb.Command_Fail{Fail: op}})
}

// GiveBack releases the item without using up an attempt.
func (l *Lease) GiveBack(ctx context.Context) (*boardpb.Result, error) {
	op := &boardpb.Release{Key: l.Key(), Generation: l.Generation(), Refund: true, KeepsOutput: l.keepsOutput.Load()}
	return l.close(ctx, &boardpb.Command{Op: &boardpb.Command_Release{Release: op}})
}

// RetryAfterAttempts is [Lease.RetryAfter] for a caller that has only the number of an item's attempts. The delay doubles with each
// attempt, up to a limit.
func RetryAfterAttempts(attempts uint32) time.Duration { return advice.Pause(attempts) }
