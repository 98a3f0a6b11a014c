package client

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"raftboard/client/keynames"
	"raftboard/client/partway"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// maxSelectedKeys is how many keys one command may name.
const maxSelectedKeys = 1024

// Selection names the items that Cancel, Retry or Edit changes.
type Selection struct {
	// Pattern selects the matching items. Those that cannot be changed are left out, and Steered counts them. If Pattern is a single
	// key that cannot be changed, the call is refused instead.
	Pattern string
	// Keys can be given instead of a pattern. They are sent in parts of 1,024.
	Keys []string
	// IfMatch can be given instead of a pattern or keys. It maps keys to the etags that a dry run has listed. An item that has changed
	// since then stays as it is, and counts as Stale. If it is the only one, the call is refused instead. It needs feature level 7.
	IfMatch map[string]ETag
	// Statuses replaces the statuses that the operation takes by default.
	Statuses []boardpb.ItemStatus
	// UpToRev leaves out the items that changed after this rev, such as that of a listing.
	UpToRev uint64
	// DryRun only counts.
	DryRun bool
	// List gets each item that a dry run would touch. It needs feature level 7.
	List func(Listed)
	// Progress gets the totals after each command.
	Progress func(Steered)
}

// Steered counts what Cancel, Retry or Edit did, or would do. If selected items had to stay as they were, their
// error is [ErrPartial], except in a dry run.
type Steered struct {
	Changed    uint64 // selected items
	Dependents uint64 // other items that were cancelled or redone with them
	Held       uint64 // leases that Cancel or Retry ended, or items that Edit left alone because they are held
	Forbidden  uint64 // items that the caller may not change, including dependents and descendants
	Unknown    uint64 // keys of Selection.Keys that are no items; a dry run does not count them
	Stale      uint64 // items of Selection.IfMatch that have changed or are gone; a dry run does not count them
	Skipped    uint64 // items that Retry left alone, because they have lost their input or a prerequisite, would wait for themselves, or have reached max_rounds
	Done       uint64 // changed items that Edit found done: they keep their results, and run again only after a Retry
	Outdated   uint64 // done, held and triggered items that used a result which Retry sent back; see RetryOptions.Outdated
	Withdrawn  uint64 // items that triggers had posted for such a result, and that Retry cancelled

	Children uint64 // children, and children of those, that Cancel withdrew too
	// ChildrenLeft counts the unfinished items that the selection's cancelled items have posted as children, or have waited for.
	ChildrenLeft uint64
	// ChildrenUnknown says that ChildrenLeft was not counted, because the board did not answer.
	ChildrenUnknown bool

	outdatedKeys, childrenLeftKeys, unknownKeys [10]string // an array keeps the type comparable
	mayLeaveChildren                            bool
}

// OutdatedKeys names up to ten of the outdated items. It leaves out those beyond the token's scope.
func (s Steered) OutdatedKeys() []string {
	return slices.DeleteFunc(s.outdatedKeys[:], func(key string) bool { return key == "" })
}

// CancelOptions are the options of Cancel.
type CancelOptions struct {
	Reason     string
	Dependents bool // also cancel the items that need a cancelled one, directly or through others
	// Children also cancels the unfinished descendants of the selected items: what their jobs have posted as children, and the
	// children of those. That includes the descendants of items that are done or cancelled already, unless Selection.Statuses leaves
	// those out. An item that a job only waited for, or posted without the option Child, stays.
	Children bool
}

func (o CancelOptions) command(s *boardpb.Selection) *boardpb.Command {
	op := &boardpb.CancelItems{Items: s, Reason: o.Reason, Dependents: o.Dependents, Children: o.Children}
	return &boardpb.Command{Op: &boardpb.Command_CancelItems{CancelItems: op}}
}

// Cancel withdraws the selected items that are not done. A holder loses its lease in the same commit, so
// it can hand in no result.
//
// Cancel, Retry and Edit work in bounded parts, so other writes go on meanwhile. The board
// grants nothing between two parts, and does them all even if ctx ends. The exceptions are a list of more than 1,024 keys, and a
// hook that must see each part. The client then sends the parts itself, and claims wait up to 5 s for the next one.
// After an error, Steered counts the parts that were acknowledged, and a second call does whatever is left.
// An orchestrator or an operator may change any item. Others may change the items that they posted. If jobs post items in a
// chain, the poster of the first item may also cancel the later ones.
func (b *Board) Cancel(ctx context.Context, items Selection, opts CancelOptions) (Steered, error) {
	ctx = partway.Track(ctx)
	total, err := b.steer(ctx, items, opts.command)
	mayLeaveChildren := total.mayLeaveChildren
	// Callers compare Steered values, so this private flag must not stay set.
	total.mayLeaveChildren = false
	if err != nil {
		return total, err
	}
	if mayLeaveChildren && !items.DryRun {
		parents, _ := items.withMatchedKeys() // steer has checked them
		b.countChildrenLeft(ctx, parents, &total)
	}
	return b.refuseIfPartial(ctx, items, total, 0)
}

// RetryOptions are the options of Retry.
type RetryOptions struct {
	Note string // for the next claimant
	// Dependents also redoes the done and held items that used a result which is sent back, directly or through others.
	// That includes earlier results of the named items, whatever their status is now.
	Dependents bool
	// ForgetSteps makes the items run all their steps again; see [Lease.Step]. If Selection.Statuses is empty, it also selects the
	// items that wait in the queue.
	ForgetSteps bool
	// Outdated selects the outdated items instead of statuses. It also redoes the outdated items that those were made from.
	Outdated bool
	// FromStep makes the job of a single key forget the step or wait of this name, and all that came after it.
	FromStep string
}

// Retry puts the selected parked items back into the queue with all their attempts, prerequisites first.
// Selection.Statuses can also name cancelled and done items, and delayed ones, whose delay then ends.
// It works as [Board.Cancel] does.
func (b *Board) Retry(ctx context.Context, items Selection, opts RetryOptions) (Steered, error) {
	command := func(s *boardpb.Selection) *boardpb.Command {
		return &boardpb.Command{Op: &boardpb.Command_RetryItems{RetryItems: &boardpb.RetryItems{Items: s, Note: opts.Note, Dependents: opts.Dependents,
			ForgetSteps: opts.ForgetSteps, Outdated: opts.Outdated, FromStep: opts.FromStep}}}
	}
	foreseen, isForeseen := b.foreseeOutdated(ctx, items, command)
	total, err := b.steer(ctx, items, command)
	if err != nil {
		return total, err
	}
	// If the numbers differ, the items have changed since the dry run, or this is a repeat that gets its first answers.
	if isForeseen && foreseen.Changed == total.Changed && foreseen.Outdated < total.Outdated {
		total.Outdated, total.outdatedKeys = foreseen.Outdated, foreseen.outdatedKeys
	}
	if err := b.recountParts(ctx, items, &total); err != nil {
		return total, uncheckedKeys(total, err)
	}
	return b.refuseIfPartial(ctx, items, total, 0)
}

// Changes are what Edit changes. A nil field stays as it is.
type Changes struct {
	Priority *uint32
	Delay    *time.Duration // from now; 0 ends a delay
	Needs    *[]string      // replaces the list
	After    *[]string      // replaces the list
	Assignee *string        // "" lets anybody claim the item
	Value    []byte         // the new input, as JSON
	Reason   string

	Attachments *[]*boardpb.Attachment // replaces the files of the input
}

// OnlyEndsDelays tells whether the changes are whole without the held items, which have no delay to end.
func (c Changes) OnlyEndsDelays() bool {
	return reflect.DeepEqual(c, Changes{Delay: new(time.Duration(0)), Reason: c.Reason})
}

// Edit changes the selected items that nobody holds. A pattern takes ready, delayed, blocked and parked items
// by default. A change that would make an item wait for itself is refused before any item changes.
// It works as [Board.Cancel] does.
func (b *Board) Edit(ctx context.Context, items Selection, changes Changes) (Steered, error) {
	command := func(s *boardpb.Selection) *boardpb.Command {
		op := &boardpb.EditItems{Items: s, Reason: changes.Reason, Priority: changes.Priority, Assignee: changes.Assignee,
			Value: changes.Value, Needs: keyList(changes.Needs), After: keyList(changes.After)}
		if changes.Attachments != nil {
			op.Attachments = &boardpb.AttachmentList{Attachments: *changes.Attachments}
		}
		if changes.Delay != nil {
			op.DelayMs = new(wholeMillis(*changes.Delay))
		}
		return &boardpb.Command{Op: &boardpb.Command_EditItems{EditItems: op}}
	}
	// New prerequisites may form a cycle that only a later command of the edit would meet. A dry run finds it before anything
	// changes.
	if rewires := changes.Needs != nil || changes.After != nil; rewires && !items.DryRun {
		// The dry run uses the first idempotency keys of the series that follows from the caller's key, and the edit continues the
		// series. So a repeat of the call gets the dry run's answers again, even if the item is held by then.
		key := stringFrom(ctx, identityKey)
		trial := items
		trial.DryRun = true
		trial.Progress = func(Steered) { key = keynames.NextSubkey(key) } // each command of the dry run has used up one key
		if _, err := b.steer(ctx, trial, command); err != nil {
			return Steered{}, err
		}
		ctx = WithIdempotencyKey(ctx, key)
	}
	total, err := b.steer(ctx, items, command)
	if err != nil {
		return total, err
	}
	if changes.OnlyEndsDelays() {
		return b.refuseIfPartial(ctx, items, total, 0)
	}
	return b.refuseIfPartial(ctx, items, total, total.Held)
}

func keyList(keys *[]string) *boardpb.KeyList {
	if keys == nil {
		return nil
	}
	return &boardpb.KeyList{Keys: *keys}
}

// firstKeys returns as many of the keys as one command may name, in the order that it needs.
func firstKeys(keys []string) []string {
	return slices.Sorted(slices.Values(keys[:min(len(keys), maxSelectedKeys)]))
}

// checkLaterKeys checks the keys of a long list that the first command does not cover. A key that is malformed or outside the
// token's scope would otherwise end the list halfway. Each dry run begins at its last key, so the board checks all keys and looks at
// only one item.
func (b *Board) checkLaterKeys(ctx context.Context, keys []string, command func(*boardpb.Selection) *boardpb.Command) error {
	for part := range slices.Chunk(keys, maxSelectedKeys) {
		_, err := b.Do(WithIdempotencyKey(ctx, ""), command(&boardpb.Selection{Keys: firstKeys(part), From: slices.Max(part), DryRun: true}))
		// Other refusals depend on the board's state, and must not keep a repeat from getting its first answer.
		if errors.Is(err, ErrBadKey) || errors.Is(err, ErrForbidden) || errors.Is(err, ErrUnavailable) {
			return err
		}
	}
	return nil
}

// steer sends the commands of one Cancel, Retry or Edit. Their idempotency keys follow from the caller's, so a repeat gives the same totals.
func (b *Board) steer(ctx context.Context, items Selection, command func(*boardpb.Selection) *boardpb.Command) (total Steered, err error) {
	ctx = partway.Track(ctx)
	if items, err = items.withMatchedKeys(); err != nil {
		return total, err
	}
	rest := withoutRepeats(items.Keys) // the keys whose part is not done yet
	from := ""                         // the key at which the next command continues
	upToRev := items.UpToRev
	if len(rest) > maxSelectedKeys && !items.DryRun {
		if err := b.checkLaterKeys(ctx, rest[maxSelectedKeys:], command); err != nil {
			return total, err
		}
	}
	for {
		part := firstKeys(rest)
		selection := &boardpb.Selection{Pattern: items.Pattern, Keys: part, Statuses: items.Statuses, From: from, UpToRev: upToRev, DryRun: items.DryRun}
		if len(rest) > len(part) && !items.DryRun {
			// NextKey tells the board that another command follows, so that it holds claims back until then.
			selection.NextKey = firstKeys(rest[len(part):])[0]
		}
		selection.List, selection.Etags = items.List != nil, items.etagsOf(selection)
		res, err := b.takeStep(ctx, command(selection), items.List)
		if err != nil {
			return total, ofAllCommands(ctx, err)
		}
		tally := res.GetTally()
		total.mayLeaveChildren = total.mayLeaveChildren || res.Field == leaseinfo.FieldHasWaits
		total.Changed += tally.GetChanged()
		total.Dependents += tally.GetDependents()
		total.Children += tally.GetChildren()
		total.Held += tally.GetHeld()
		total.Forbidden += tally.GetForbidden()
		total.Done += tally.GetDone()
		total.Skipped += tally.GetSkipped()
		total.Withdrawn += tally.GetWithdrawn()
		total.Outdated += tally.GetOutdated()
		copy(total.outdatedKeys[:], withoutRepeats(append(total.OutdatedKeys(), tally.GetOutdatedKeys()...)))
		if items.Progress != nil {
			items.Progress(total)
		}
		// The answer's Key says where the next command continues, and is empty once this part of the keys is done. Its Version is
		// the revision that bounds the next command.
		from = res.GetKey()
		upToRev = res.GetVersion()
		ctx = WithIdempotencyKey(ctx, keynames.NextSubkey(stringFrom(ctx, identityKey)))
		if from == "" {
			rest = rest[len(part):]
			if len(rest) == 0 {
				return total, nil
			}
		}
	}
}
