package toolset

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/client/modeltext"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
)

const (
	aboutInvalidate = "invalidate marks findings (key@version) as wrong for good, and flags what cites them."
	// One call invalidates at most mostInvalidated records. For each, the answer names at most
	// namedFlagged of the records that cite it.
	mostInvalidated, namedFlagged = 10, 8
)

// invalidateTool is the tool bb_steer for a board without items, where invalidate is its only action.
func invalidateTool() Tool {
	return define("bb_steer", Replaces, "The action "+aboutInvalidate, 3, []param{
		{"action", oneOf("invalidate"), ""},
		{"keys", aList, "such as findings/a@3"},
		{"note", aString, "why"},
	}, steer)
}

func (in steerInput) checkInvalidation() error {
	hasInexactKey := slices.Contains(in.Keys, "") || slices.ContainsFunc(in.Keys, isPattern)
	switch {
	case len(in.Keys) == 0 || len(in.Keys) > mostInvalidated || hasInexactKey:
		return badInput("invalidate takes 1 to %d refs in keys, such as findings/a@3, and no pattern", mostInvalidated)
	case strings.TrimSpace(in.Note) == "":
		return badInput("invalidate needs a note that tells others what is wrong")
	case in.edits() || in.Status != "": // the argument dependents is tolerated, because records that cite these are flagged anyway
		return badInput("invalidate takes only keys and note")
	}
	return nil
}

func invalidate(ctx context.Context, a *Agent, in steerInput) (_ *client.Observation, err error) {
	if err := in.checkInvalidation(); err != nil {
		return nil, err
	}
	ctx = inprocess.Patient(ctx)
	refs := make([]string, len(in.Keys))
	for i, key := range in.Keys {
		if refs[i], err = a.exactRef(ctx, modeltext.Ref(key)); err != nil {
			return nil, err
		}
	}
	unkeyed := *a
	unkeyed.Key = "" // one idempotency key cannot serve several commands, and a repeat changes nothing anyway
	for i, ref := range refs {
		op := &boardpb.Invalidate{Ref: ref, Reason: in.Note}
		if _, err := unkeyed.do(ctx, &boardpb.Command{Op: &boardpb.Command_Invalidate{Invalidate: op}}); err != nil {
			return a.refuseInvalidation(ctx, err, ref, refs[:i])
		}
	}
	var out lines
	for _, ref := range refs {
		out.add("invalidated %s. %s", ref, a.describeFlagged(ctx, ref))
	}
	return ok("%s\nIf you know what is right, record it with bb_append. Do not cite what is invalidated, or yours is flagged too.", out)
}

// exactRef turns a key into a reference of the form KEY@VERSION. It accepts a key without a version only if the key has
// just one. The board would take the newest, which the model may never have seen, and no invalidation can be undone.
func (a *Agent) exactRef(ctx context.Context, key string) (string, error) {
	if strings.ContainsAny(key, "@:") {
		return key, nil
	}
	got, _, err := a.board().Get(ctx, key, client.ReadOptions{})
	newest := got.GetEntry().GetVersion()
	if newest > 1 && !got.Entry.First { // after a purge, a first version has a higher number
		return "", badInput("%s has versions up to %d, so nothing was invalidated; name the wrong one as %[1]s@VERSION, as bb_search and bb_read show it", key, newest)
	}
	return fmt.Sprint(key, "@", newest), err
}

// describeFlagged names the records that cite ref. The text holds only refs, so it needs no quoting.
func (a *Agent) describeFlagged(ctx context.Context, ref string) string {
	const defaultLimit, firstPage = 0, 0
	trace, _, err := a.board().Trace(ctx, ref, defaultLimit, firstPage, client.ReadOptions{})
	if err != nil { // for example, the token may reach only some keys
		return "Whatever cites it is now flagged, but could not be listed (" + word(client.CodeOf(err), "CODE_") + ")."
	}
	var flagged []string
	for _, row := range trace.Rows {
		if row.CitesIt {
			flagged = append(flagged, modeltext.Ref(row.Ref))
		}
	}
	switch {
	case trace.Next > 0 || trace.Truncated || len(flagged) > namedFlagged:
		return fmt.Sprintf("All that rests on it is now flagged, at least %d records. To list them, call bb_read with this key and trace.", len(flagged))
	case len(flagged) == 0:
		return "Nothing cites it."
	}
	return "Now flagged as resting on it: " + strings.Join(flagged, ", ") + "."
}

// refuseInvalidation says how far the call came, and what an agent can do about a record that is not its own.
func (a *Agent) refuseInvalidation(ctx context.Context, err error, ref string, done []string) (*client.Observation, error) {
	refused, is := errors.AsType[*client.Error](err)
	if !is {
		return nil, err
	}
	var before string
	if len(done) > 0 {
		before = "; before it stopped there, the call invalidated " + strings.Join(done, ", ")
	}
	r := refused.Result
	if r.Code != boardpb.Code_CODE_FORBIDDEN || r.Field != "author" {
		r.Message += before // r is part of err
		return nil, err
	}
	text := fmt.Sprintf("forbidden: only its author %s, an orchestrator, a supervisor or an operator may invalidate %s%s. "+
		"To warn others, call bb_append with your correction, and name %[2]s in its content", r.Holder, ref, before)
	if settings, err := a.settings(ctx); err == nil && !slices.Contains(settings.GetWithout(), boardpb.Surface_SURFACE_TRANSCRIPT) {
		text += ". To ask " + r.Holder + ` or "human" to invalidate it, call bb_send`
	}
	return &client.Observation{Outcome: "forbidden", Text: text}, nil
}
