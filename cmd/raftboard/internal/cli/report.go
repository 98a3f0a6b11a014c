package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/partway"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	"raftboard/internal/nextstep"
	"raftboard/transport/invite"
	wirepb "raftboard/transport/pb"
)

// Reporter explains why a command failed. It may ask the board to find the best hint.
type Reporter struct {
	Console *Console
	Remote  *Remote
}

// Report says what went wrong: words on stderr, and for programs the refusal itself on stdout.
func (rep Reporter) Report(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	// The user interrupted the command while it waited for an answer or for input, so the error says nothing about the cluster.
	if ctx.Err() != nil && (exitcode.From(err) == exitcode.Unavailable || rep.Console.In.Interrupted()) {
		err = fmt.Errorf("interrupted: %w", context.Canceled)
	}
	step := rep.advise(ctx, err)
	line, advice := exitcode.Explain(err)
	// Package exitcode may advise "raftboard status", but it does not know this call's global flags. They are added here.
	if status := hint.Behind(advice, hint.New("{status}")); status != nil {
		advice = rep.Console.NodeHint(advice, status)
	}
	if line == "" {
		return err
	}
	rep.printRefusal(err, step)
	w := rep.Console.SafeErr()
	_, _ = fmt.Fprintln(w, invite.Redact(Plain(line)))
	if data := conflictData(err); data != "" {
		_, _ = fmt.Fprintln(w, "it now holds: "+data)
	}
	if advice != "" && !rep.Console.g.Quiet && !rep.Console.g.loginRefused(err) {
		_, _ = fmt.Fprintln(w, "hint: "+invite.Redact(advice))
	}
	if note := rep.Remote.signInNote(err); note != "" {
		rep.Console.Warn("note: %s", note)
	}
	if e, is := errors.AsType[*exitcode.Refused](err); is && StatusLine(e.Result) != "" {
		_, _ = fmt.Fprintln(w, StatusLine(e.Result))
	}
	return err
}

// advise gives a refusal its final hint, and returns the name of its next step.
func (rep Reporter) advise(ctx context.Context, err error) string {
	e, is := errors.AsType[*exitcode.Refused](err)
	if !is {
		return ""
	}
	e.Result = proto.CloneOf(partway.Correct(ctx, e.Result))
	step := nextstep.Of(rep.describeCall(ctx, e.Result), e.Result)
	if _, is := errors.AsType[nodeRefusal](err); is {
		text, wording := step.Shell()
		e.Result.Hint = rep.Console.NodeHint(text, wording)
	}
	if r := e.Result; r.Code == boardpb.Code_CODE_NO_LEASE && step.Name != "other_work" && rep.gaveGeneration0() {
		r.Message = "--gen 0 names no lease of " + r.Key + ", because generations begin at 1"
		r.Hint = "give --gen the generation that you were granted, or leave --gen out to use that of --loop or run"
	}
	// Events show a lock as a key with this prefix, so users try it as a key. But only the commands for locks can reach it.
	if step.Name == "correct_input" && strings.HasPrefix(e.Result.MalformedKey, boardpb.LockPrefix) {
		e.Result.Hint = rep.Console.Hint("a lock on a path is no key: {locks PATH} shows it, {unlock PATH} ends it, and watch takes --kinds lock,unlock")
	}
	return step.Name
}

// gaveGeneration0 tells --gen 0 from a call without --gen, which look the same to the board.
func (rep Reporter) gaveGeneration0() bool {
	if rep.Console.Command == nil {
		return false
	}
	gen := rep.Console.Command.Flag("gen")
	return gen != nil && gen.Changed && gen.Value.String() == "0"
}

// describeCall reads from the board what makes the hint for a refusal exact. If the caller holds the lease in another
// of its own loops, it adds that loop to r. A read that fails here only leaves the hint more general.
func (rep Reporter) describeCall(ctx context.Context, r *boardpb.Result) nextstep.Call {
	call := nextstep.Call{Verb: verbOf(rep.Console.Command)}
	setTwice := call.Verb == "set" && r.Outcome == boardpb.Outcome_OUTCOME_CONFLICT && r.YourVersion == 0
	notHolder := r.Holder != "" && (r.Code == boardpb.Code_CODE_NOT_HOLDER || r.Code == boardpb.Code_CODE_NO_LEASE)
	undeclared := r.Code == boardpb.Code_CODE_UNDECLARED_NAMESPACE
	needsCaller := setTwice || notHolder || r.Outcome == boardpb.Outcome_OUTCOME_HELD
	if !needsCaller && !undeclared {
		return call
	}
	defer rep.Remote.Close()
	b, err := rep.Remote.Board(ctx)
	if err != nil {
		return call
	}
	if undeclared {
		described, _, _ := b.Describe(ctx, client.ReadOptions{})
		call.Namespaces = described.GetHead().GetSettings().GetNamespaces()
		return call
	}
	call.Caller, _ = rep.Remote.Me(ctx)
	switch {
	case setTwice && r.Author == call.Caller:
		answer, _, _ := b.Get(ctx, r.Key, client.ReadOptions{})
		call.Mode = answer.GetMode()
	case notHolder && r.Holder == call.Caller:
		answer, _, _ := b.Leases(ctx, &wirepb.LeasesQuery{Pattern: r.Key, Holder: call.Caller}, client.ReadOptions{})
		if rows := answer.GetLeases(); len(rows) == 1 && rows[0].Lease.Loop != rep.Console.g.Loop {
			r.HolderLoop = rows[0].Lease.Loop
		}
	}
	return call
}

// conflictData returns the current data of a phase if err is a conflict on that phase, and otherwise "". A writer who does not own the
// phase has no other way to see the data.
func conflictData(err error) string {
	e, is := errors.AsType[*exitcode.Refused](err)
	isPhaseConflict := is && e.Result.Outcome == boardpb.Outcome_OUTCOME_CONFLICT && strings.HasPrefix(e.Result.Key, "phase:")
	if !isPhaseConflict || len(e.Result.Value) == 0 {
		return ""
	}
	return OneLine(e.Result.Value)
}

// printRefusal writes a refusal to stdout for programs; people read it on stderr.
func (rep Reporter) printRefusal(err error, step string) {
	var e *exitcode.Refused
	if !errors.As(err, &e) || !rep.Console.Out.Machine() || rep.Console.Out.Form == render.FormName {
		return
	}
	r := proto.CloneOf(e.Result)
	if note := rep.Console.g.CredentialNote(r.Code); note != "" {
		r.Hint = strings.TrimSuffix(note+"; "+r.Hint, "; ")
	}
	for _, text := range []*string{&r.Message, &r.Hint, &r.Field, &r.Key, &r.Loop} {
		*text = invite.Redact(*text)
	}
	o := append(render.From(jsonform.Result(r)), render.Obj("next_step", step)...)
	if perr := rep.Console.Out.Print(render.View{Object: o}); perr != nil {
		rep.Console.Warn("%v", perr)
	}
}
