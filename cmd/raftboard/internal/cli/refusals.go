package cli

import (
	"context"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
)

// nodeRefusal marks a refusal that still has the node's own hint. That hint names the fields of a request, where the user needs flags.
type nodeRefusal struct {
	*exitcode.Refused
	fromClient error // the client's error, which knows why a connection failed; may be nil
}

func (e nodeRefusal) Unwrap() error { return e.Refused }

func RefusedByNode(r *boardpb.Result) error {
	return nodeRefusal{Refused: &exitcode.Refused{Result: r}}
}

// Settled turns a call's error, and any outcome but ok, into an error with an exit status.
func Settled(r *boardpb.Result, err error) (*boardpb.Result, error) {
	if r, err = client.SplitOutcome(r, err); err != nil {
		return nil, Refused(err)
	}
	if exitcode.OfResult(r) != exitcode.OK {
		return r, RefusedByNode(r)
	}
	return r, nil
}

// Refused converts an error of the client into one that has an exit status.
func Refused(err error) error {
	var e *client.Error
	if errors.As(err, &e) && e.Result != nil && !errors.Is(err, context.Canceled) {
		return nodeRefusal{&exitcode.Refused{Result: e.Result}, e}
	}
	return err
}

// Hinted gives a refusal another hint, for a command that knows better what its caller wanted.
func Hinted(err error, hint string) error {
	var e *exitcode.Refused
	if !errors.As(err, &e) {
		return err
	}
	r := proto.CloneOf(e.Result)
	r.Hint = hint
	return &exitcode.Refused{Result: r}
}

// Refusal makes a refusal of this program's own, in the form that one from the board has.
func Refusal(code boardpb.Code, message, hint string) error {
	return &exitcode.Refused{Result: &boardpb.Result{Code: code, Message: message, Hint: hint}}
}

// WithinKeys improves the hint of a command that was given no pattern. Such a command means all keys, so it is refused if the
// credential is limited to some patterns. The new hint names the first of them. example is a template of the command, with one argument.
func (rem *Remote) WithinKeys(ctx context.Context, example string, args []string, err error) error {
	if len(args) > 0 || exitcode.From(err) != exitcode.Forbidden {
		return err
	}
	you, lookupErr := rem.Conn.Cluster().WhoAmI(ctx)
	if lookupErr != nil {
		return err
	}
	own, _, lookupErr := rem.Conn.OwnCredential(ctx, you)
	if lookupErr != nil || len(own.GetKeys()) == 0 {
		return err
	}
	if reachesBoard := len(own.Boards) == 0 || slices.Contains(own.Boards, rem.g.Board); !reachesBoard {
		return err
	}
	return Hinted(err, "name a pattern within its keys: "+rem.console.Hint(example, own.Keys[0]))
}
