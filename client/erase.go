package client

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"raftboard/client/keynames"
	"raftboard/client/partway"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// EraseOptions are the options of Erase. The zero value erases, and leaves the nodes to scrub their disks afterwards.
type EraseOptions struct {
	DryRun bool // only say what would be erased
	// Wait is how long to wait for all nodes to scrub their disks, as in [Cluster.AwaitScrub]. With 0, Erase does not wait.
	Wait     time.Duration
	Backups  bool         // also have the nodes replace their scheduled backups, which takes an operator of the whole cluster
	Progress func(Erased) // gets the totals after each command
}

// Erased describes what Erase has removed, or would remove.
type Erased struct {
	Records uint64 // keys, versions, messages, files and phases
	Results uint64 // other keys and versions, with results or partial work of the items among them
	Bytes   uint64
	Running uint64 // attempts that were stopped
	Copies  uint64 // inputs that triggers had copied from them

	Matches    []string // the first 100 of those records and results
	Citing     []string // the first 100 records that stay, and that may quote those
	MoreCiting uint64
	Boards     []string // other boards, such as forks, on which a target matches too
	Below      []string // patterns of deeper keys that stay, such as a/*/** for the target a/*
	// Limited says that the caller's token reaches only some keys or boards. Citing, Boards and Below then leave out the others.
	Limited bool

	// Replayed says that an earlier call had the same idempotency key. The counts include what that call has erased, but the lists do not.
	Replayed bool

	IsComplete bool   // every record is gone, even if there is an error about the backups or the wait
	ScrubPoint uint64 // for [Cluster.AwaitScrub]; 0 if nothing was erased
	Scrubbed   *Scrub // nil unless Erase has waited
}

// Erase removes records for good, in every mode and state, and stops the jobs of the items among them. A target is a pattern, a key,
// KEY@VERSION, msg:NUMBER, file:PATH or phase:ID. Unless each target matches something, Erase fails with ErrNotFound and changes nothing.
//
// It works in several bounded commands. After an error, Erased counts those that were acknowledged, and a second call with the
// targets that are left removes the rest. So does the same call under the same key of [WithIdempotencyKey], even if nothing is left.
//
// The caller must be an operator.
func (b *Board) Erase(ctx context.Context, targets []string, opts EraseOptions) (Erased, error) {
	found, err := b.previewErasure(ctx, targets...)
	// An earlier call with this key may have erased the targets. Only the command can tell, and otherwise it is refused in the same way.
	key := stringFrom(ctx, identityKey)
	mayBeErased := key != "" && !opts.DryRun && errors.Is(err, ErrNotFound)
	if err != nil && !mayBeErased {
		return Erased{}, b.withNearbyKeys(ctx, err)
	}
	if opts.Backups && found.GetLimited() {
		return Erased{}, backupsOutOfReach()
	}
	total := Erased{Matches: found.GetMatches(), Citing: found.GetCiting(), MoreCiting: found.GetMoreCiting(), Boards: found.GetBoards(), Limited: found.GetLimited()}
	if total.Below, err = b.leftBelow(ctx, targets); err != nil {
		return Erased{}, err
	}
	above, err := b.leftAbove(ctx, targets)
	if err != nil {
		return Erased{}, err
	}
	total.Citing = append(above, slices.DeleteFunc(total.Citing, func(ref string) bool { return slices.Contains(above, ref) })...)
	if opts.DryRun {
		total.Records, total.Results, total.Bytes, total.Running, total.Copies = found.Records, found.Results, found.Bytes, found.Running, found.Copies
		return total, nil
	}
	ctx = partway.Track(ctx)
	nextCommand := func() context.Context { // one key cannot identify several commands
		keyed := WithIdempotencyKey(ctx, key)
		key = keynames.NextSubkey(key)
		return keyed
	}
	err = b.eraseInSteps(nextCommand, targets, &total, opts.Progress)
	total.Replayed = total.Replayed && key != "" // otherwise the client has repeated a command of this very call
	if err != nil {
		return total, ofAllCommands(ctx, err)
	}
	total.IsComplete = true
	if opts.Backups {
		point, err := b.c.Cluster().Scrub(nextCommand(), ScrubOptions{Backups: true})
		if err != nil {
			return total, ofAllCommands(ctx, err)
		}
		total.ScrubPoint = point
	}
	if opts.Wait > 0 {
		total.Scrubbed = new(Scrub)
		*total.Scrubbed, err = b.c.Cluster().AwaitScrub(ctx, total.ScrubPoint, opts.Wait)
	}
	return total, err
}

func (b *Board) previewErasure(ctx context.Context, targets ...string) (*wirepb.ErasureAnswer, error) {
	query := &wirepb.ReadRequest_Erasure{Erasure: &wirepb.ErasureQuery{Targets: targets}}
	resp, _, err := b.read(ctx, ReadOptions{}, &wirepb.ReadRequest{Query: query})
	return resp.GetErasure(), err
}

// backupsOutOfReach comes before the erasure, because the board would refuse only the command that follows it.
func backupsOutOfReach() error {
	res := &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: "backups",
		Message: "nothing was erased, because backups hold all boards, and this token reaches only a part"}
	return &Error{Result: hint.Set(res, hint.New("erase without backups, and ask an operator of the whole cluster to replace them"))}
}

// withNearbyKeys corrects the hint for a target that matches nothing although there are keys below or above it. Its caller would
// conclude that they are gone.
func (b *Board) withNearbyKeys(ctx context.Context, err error) error {
	refused, is := errors.AsType[*Error](err)
	if !is || !errors.Is(err, ErrNotFound) {
		return err
	}
	target := []string{refused.Result.Key} // if a look fails, the refusal is still true
	if below, _ := b.leftBelow(ctx, target); len(below) > 0 {
		return &Error{Result: hint.Set(refused.Result, hint.New("deeper keys exist, and $pattern matches them", below[0]))}
	}
	if above, _ := b.leftAbove(ctx, target); len(above) > 0 {
		return &Error{Result: hint.Set(refused.Result, hint.New("the key $key exists, but ** matches only the keys below it", above[0]))}
	}
	return err
}

// leftBelow finds the keys below a target that no target covers. Whoever erases a/* or a may believe that a/b/c goes too.
func (b *Board) leftBelow(ctx context.Context, targets []string) (patterns []string, _ error) {
	for _, target := range targets {
		below := target + "/**"
		isRefOrDeep := strings.ContainsAny(target, ":@") || strings.HasSuffix(target, "**")
		if isRefOrDeep || slices.Contains(targets, below) {
			continue
		}
		left, err := b.leftOf(ctx, below, targets)
		if err != nil {
			return nil, err
		}
		if len(left) > 0 {
			patterns = append(patterns, below)
		}
	}
	return patterns, nil
}

// leftAbove finds the keys in front of a target's /** that no target covers. Whoever erases a/** may believe that a goes too.
func (b *Board) leftAbove(ctx context.Context, targets []string) (keys []string, _ error) {
	for _, target := range targets {
		above, isDeep := strings.CutSuffix(target, "/**")
		if !isDeep || slices.Contains(targets, above) {
			continue
		}
		left, err := b.leftOf(ctx, above, targets)
		if err != nil {
			return nil, err
		}
		keys = append(keys, left...)
	}
	slices.Sort(keys)
	return slices.Compact(keys), nil
}

// leftOf returns those of a pattern's first keys that no target covers.
func (b *Board) leftOf(ctx context.Context, pattern string, targets []string) ([]string, error) {
	found, err := b.previewErasure(ctx, pattern)
	if survivable(err) { // any other error says that there are no such keys within the caller's reach
		return nil, err
	}
	return slices.DeleteFunc(found.GetMatches(), func(key string) bool {
		isResult := !keynames.Match(pattern, key) // it goes or stays with its item
		return isResult || slices.ContainsFunc(targets, func(target string) bool { return keynames.Match(target, key) })
	}), nil
}

// eraseInSteps opens no loop, because a closed board takes none.
func (b *Board) eraseInSteps(nextCommand func() context.Context, targets []string, total *Erased, progress func(Erased)) error {
	for from := ""; ; {
		res, err := b.Do(nextCommand(), &boardpb.Command{Op: &boardpb.Command_Erase{Erase: &boardpb.Erase{Targets: targets, From: from}}})
		if err != nil {
			return err
		}
		tally := res.GetTally()
		total.Records += tally.GetPurged()
		total.Results += tally.GetPurgedResults()
		total.Bytes += tally.GetPurgedBytes()
		total.Running += tally.GetHeld()
		total.Copies += tally.GetWithdrawn()
		total.ScrubPoint = max(total.ScrubPoint, res.Version)
		total.Replayed = total.Replayed || res.Replayed
		if progress != nil {
			progress(*total)
		}
		if from = res.Key; from == "" {
			return nil
		}
	}
}
