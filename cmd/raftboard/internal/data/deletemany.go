package data

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

const (
	// singleDeletesAtOnce bounds memory, because the answer to a conflict carries the key's value.
	singleDeletesAtOnce = 128
	// sparedInJSON is how many spared keys -o json lists. A key is spared if it matches the pattern but is not deleted, for example
	// because it is held or has changed. Standard error names them all, unless it is a terminal.
	sparedInJSON = 1000
)

// deletion counts what became of the keys that match a pattern.
type deletion struct {
	*app
	deleted, gone, spared int
	firstSpared           []render.Object
	status                int // the highest exit status of a spared key
}

// doomedKey is a listed key with the board's answer, which is nil until there is one.
type doomedKey struct {
	op     *boardpb.Delete
	answer *boardpb.Result
}

func (a *app) deleteMatches(ctx context.Context, pattern string) error {
	d := &deletion{app: a, firstSpared: []render.Object{}}
	progress := a.console.NewProgressLine()
	err := a.eachPage(ctx, pattern, func(keys []*wirepb.ListItem, firstRev uint64) error {
		progress.Update("deleted %s so far", cli.CountOf(d.deleted, "key"))
		return d.deletePage(ctx, keys, firstRev)
	})
	a.console.ShowProgress("")
	if err != nil {
		if d.deleted > 0 {
			a.console.WarnOfLoss("deleted at least %s; run the command again to delete the rest", cli.CountOf(d.deleted, "key"))
		}
		return err
	}
	return d.report(ctx, pattern)
}

func (d *deletion) deletePage(ctx context.Context, listed []*wirepb.ListItem, firstRev uint64) error {
	keys := make([]*doomedKey, len(listed))
	for i, it := range listed {
		keys[i] = &doomedKey{op: &boardpb.Delete{Key: it.Key, IfVersion: it.Version}}
		// A key that was written after the listing began is never deleted. Otherwise its place in the listing would decide whether the
		// new value survives.
		if it.Rev > firstRev {
			keys[i].answer = changedBy(it.Author)
		}
	}
	batches := slices.Collect(slices.Chunk(unanswered(keys), state.MaxTxn))
	err := concurrent.Each(len(batches), len(batches), func(i int) error { return d.deleteTogether(ctx, batches[i]) })
	if err == nil {
		rest := unanswered(keys) // the keys of the batches that the board has refused
		err = concurrent.Each(len(rest), singleDeletesAtOnce, func(i int) error { return d.deleteAlone(ctx, rest[i]) })
	}
	for _, key := range keys {
		err = cmp.Or(err, d.count(key))
	}
	return err
}

func unanswered(keys []*doomedKey) []*doomedKey {
	return slices.DeleteFunc(slices.Clone(keys), func(key *doomedKey) bool { return key.answer != nil })
}

func changedBy(author string) *boardpb.Result {
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Message: author + " wrote it after this command began"}
}

// deleteTogether deletes keys in one transaction. If the board refuses one of them, it deletes none and leaves them all without an
// answer, so that the caller tries each alone.
func (d *deletion) deleteTogether(ctx context.Context, keys []*doomedKey) error {
	txn := &boardpb.Txn{}
	for _, key := range keys {
		txn.Ops = append(txn.Ops, &boardpb.TxnOp{Op: &boardpb.TxnOp_Delete{Delete: key.op}})
	}
	r, err := d.remote.Apply(ctx, &boardpb.Command{Op: &boardpb.Command_Txn{Txn: txn}})
	if concernsOneKey(err) || refusalIn(err).GetCode() == boardpb.Code_CODE_LIMIT_TXN {
		return nil
	} else if err != nil {
		return err
	}
	for _, key := range keys {
		key.answer = r
	}
	return nil
}

func (d *deletion) deleteAlone(ctx context.Context, key *doomedKey) error {
	r, err := d.remote.Apply(ctx, &boardpb.Command{Op: &boardpb.Command_Delete{Delete: key.op}})
	switch refusal := refusalIn(err); {
	case err == nil:
		key.answer = r
	case !concernsOneKey(err):
		return err
	case refusal.Outcome != boardpb.Outcome_OUTCOME_CONFLICT:
		key.answer = refusal
	case refusal.Field == "deleted" || refusal.Version == 0: // a purged key has no version
		key.answer = &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND}
	default:
		key.answer = changedBy(refusal.Author)
	}
	return nil
}

// concernsOneKey tells whether err is a refusal that is about one key only, so that other keys may still be deleted. It is false for
// trouble that every key would meet.
func concernsOneKey(err error) bool {
	r := refusalIn(err)
	if r == nil || r.Code == boardpb.Code_CODE_UNAUTHENTICATED || r.Code == boardpb.Code_CODE_LOOP_ENDED {
		return false
	}
	return slices.Contains([]int{exitcode.State, exitcode.Forbidden, exitcode.Unacceptable}, exitcode.OfResult(r))
}

func (d *deletion) count(key *doomedKey) error {
	switch r := key.answer; {
	case r == nil: // an error has ended the command before this key got an answer
	case r.Outcome == boardpb.Outcome_OUTCOME_OK:
		d.deleted++
		return d.printName(key.op.Key)
	case r.Code == boardpb.Code_CODE_NOT_FOUND:
		d.gone++
	default:
		d.spared++
		d.status = max(d.status, exitcode.OfResult(r))
		if d.spared <= sparedInJSON {
			d.firstSpared = append(d.firstSpared, render.Obj("key", key.op.Key, "reason", exitcode.Word(r), "message", r.Message))
		}
		if d.spared <= keysShown || !d.console.StderrTerminal {
			d.console.ShowProgress("")
			d.console.WarnOfLoss("spared %s: %s: %s", key.op.Key, exitcode.Word(r), r.Message)
		}
	}
	return nil
}

func (d *deletion) report(ctx context.Context, pattern string) error {
	if d.deleted+d.gone+d.spared == 0 {
		d.console.Warn("no key matches %s", pattern)
	}
	text := "deleted " + cli.CountOf(d.deleted, "key")
	if d.gone > 0 {
		text += fmt.Sprintf("; others deleted %d meanwhile", d.gone)
	}
	counts := render.Obj("deleted", d.deleted, "already_gone", d.gone, "spared", d.spared, "first_spared", d.firstSpared)
	if err := d.console.Out.Print(render.View{Text: text, Object: counts}); err != nil || d.spared == 0 {
		return err
	}
	d.noteQueues(ctx, pattern)
	advice := d.console.Hint("{list $pattern} shows what is left; run this command again once those keys are free to go", pattern)
	if d.status == exitcode.Forbidden {
		advice = d.console.Hint("{list $pattern} shows what is left; ask the owner or role that is named above to delete it", pattern)
	}
	return &exitcode.Error{Status: d.status, Msg: "spared " + cli.CountOf(d.spared, "key"), Hint: advice}
}
