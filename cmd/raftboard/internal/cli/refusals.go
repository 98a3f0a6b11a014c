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

// nodeRefusal marks a refusal whose hint is still the node's, which names fields instead of flags.
type nodeRefusal struct {
	*exitcode.Refused
	fromClient error // which knows why a connection failed; may be nil
}

func (e nodeRefusal) Unwrap() error { return e.Refused }

func RefusedByNode(r *boardpb.Result) error {
	return nodeRefusal{Refused: &exitcode.Refused{Result: r}}
}

// Settled makes an error of everything that is not ok.
func Settled(r *boardpb.Result, err error) (*boardpb.Result, error) {
	if err != nil {
		return nil, Refused(err)
	}
	if exitcode.OfResult(r) != exitcode.OK {
		return r, RefusedByNode(r)
	}
	return r, nil
}

// Refused gives an error of the client the form that has a status.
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

// Refusal is one this program decides, in the form the board would give it.
func Refusal(code boardpb.Code, message, hint string) error {
	return &exitcode.Refused{Result: &boardpb.Result{Code: code, Message: message, Hint: hint}}
}

// WithinKeys gives a command that was called without a pattern, so for all keys, and was refused because the
// caller's credential reaches only some, the hint to name those. example is its template, with one argument.
func (rem *Remote) WithinKeys(ctx context.Context, example string, args []string, err error) error {
	if len(args) > 0 || exitcode.From(err) != exitcode.Forbidden {
		return err
	}
	you, unknown := rem.Conn.Cluster().WhoAmI(ctx)
	if unknown != nil {
		return err
	}
	own, _, unknown := rem.Conn.OwnCredential(ctx, you)
	if unknown != nil || len(own.GetKeys()) == 0 || len(own.Boards) > 0 && !slices.Contains(own.Boards, rem.g.Board) {
		return err
	}
	return Hinted(err, "name a pattern within its keys: "+rem.console.Hint(example, own.Keys[0]))
}
