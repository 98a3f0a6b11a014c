package client

import (
	"bytes"
	"context"
	"encoding/json/v2"

	boardpb "raftboard/fsm/pb"
)

// A trigger copies a record into the input of its item. The worker claims that item under its own credential, so the grant has the
// copy even if the record lies beyond the job's scope. Such an input is read again under the job's credential, and the board decides.

// withheldInput is an input without the trigger's copy of the key cause.
type withheldInput struct {
	value []byte
	cause string
}

func (l *Lease) withheldInput() *withheldInput {
	if access := l.access.Load(); access != nil {
		return access.withheld.Load()
	}
	return nil
}

// withholdInput must run before a job gets its lease.
func (l *Lease) withholdInput(ctx context.Context) error {
	mayBeCopy := l.Depth() > 0 && l.version > 0 // every item that a trigger has posted has a depth
	if !mayBeCopy || !l.isScoped() {
		return nil
	}
	own, err := l.Board(ctx)
	if err != nil {
		return err
	}
	withoutValue := &boardpb.Result{Key: l.Key(), Version: l.version, PostedVersion: l.claimed.GetPostedVersion(), ValueGone: true}
	var shown []byte
	if err := l.outlastOutage(ctx, func(ctx context.Context) (err error) {
		shown, err = own.InputOf(ctx, withoutValue)
		return err
	}); err != nil {
		return err
	}
	var input struct {
		Key      string `json:"key"`
		Withheld bool   `json:"withheld"`
	}
	if isWithheld := json.Unmarshal(shown, &input) == nil && input.Withheld; !isWithheld {
		return nil
	}
	return l.outlastOutage(ctx, func(ctx context.Context) error {
		whole, err := l.Input(ctx)
		if err == nil && !bytes.Equal(shown, whole) { // an ordinary input may have that member too
			l.jobAccess().withheld.Store(&withheldInput{shown, input.Key})
		}
		return err
	})
}

// ScopeWarning says what the input lacks because of the job's scope, and is "" if it lacks nothing. If a trigger has copied a
// record from beyond the scope, the input has "withheld":true in place of that copy.
func (l *Lease) ScopeWarning() string {
	withheld := l.withheldInput()
	if withheld == nil {
		return ""
	}
	return withheld.cause + " lies beyond the job's scope, so the input lacks the trigger's copy of it; post the item into that key's group, or widen the scope"
}
