package land

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"raftboard/client"
	"raftboard/fsm/landnote"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/lazyregexp"
	wirepb "raftboard/transport/pb"
)

// This file finds the items on which the board and the branch disagree. That can happen in two ways:
//
//   - A done item is "dropped" if the branch lacks its commit, as after a force push. Items that need it must wait.
//   - The branch may already have an unfinished item, as after a restore of the board. That item would land twice.
//
// A rebase or a squash changes the hash of a commit, so commits are also recognized by the trailers that name their
// item.
//
// The tip is the commit that the branch has to contain, as the board stores it. The head is the branch's newest commit. A pointer
// is a small named value on the board.

// baseline is the point from which the board and the branch have to agree. Items that were done before it are not
// compared, because they may belong to an earlier branch of the same name.
//
// It has a pointer of its own on the board. As a field of the tip it would get lost, because older workers drop the
// fields that they do not know.
type baseline struct {
	Start   string  `json:"start"`             // the tip.Start to which it belongs
	Commit  string  `json:"commit"`            // the head of the branch at that point
	WallMs  int64   `json:"wall_ms"`           // the board's time at that point
	Dropped bool    `json:"dropped,omitempty"` // landing was resumed without some done items
	Drops   []int64 `json:"drops,omitempty"`   // the times of the last few such resumptions
}

const maxDrops = 64

// readBaseline returns the baseline of a view's tip. An older worker stores none when it starts or resumes landing. The
// date of the start ref, which that worker pushed at the time, then stands in.
func (b *Branch) readBaseline(ctx context.Context, v view) (base baseline, err error) {
	stored, err := b.readPointer(ctx, baselinePointer)
	if err != nil {
		return base, err
	}
	if json.Unmarshal(stored, &base) == nil && (base.Start == v.tip.Start || v.tip.Start == "") {
		return base, nil
	}
	var date string
	if start := v.refs[startRefs+v.tip.Start]; start != "" {
		date, err = b.clone.run(ctx, "log", "-1", "--format=%ct", start, "--")
	}
	second, _ := strconv.ParseInt(date, 10, 64) // 0 stands for unknown
	return baseline{WallMs: second * 1000}, err
}

// mention is an attempt that the trailers of a commit name. Trailers survive a rebase, and usually a squash, which
// indents them.
type mention struct {
	attemptID
	commit string
	wallMs int64 // an upper bound of the time at which the commit was made
}

var mentionForm = lazyregexp.New(`(?ms)^\s*` + itemTrailer + `: (\S+).*?^\s*` + generationTrailer + `: (\d+)`) // constant: see mention

// mentions lists the attempts that are named in the commits of the Git range except..history, the oldest first. If the clone lacks the
// commit that except names, it reads every commit up to history. It deepens a shallow clone if necessary.
func (b *Branch) mentions(q *inquiry, history, except string) (all []mention) {
	if !landnote.IsCommit(except) {
		except = ""
	}
	if exists(filepath.Join(b.clone.shared, "shallow")) && !q.contains(history, except) && q.err == nil {
		q.err = b.clone.fetch(q.ctx, wholeHistory, "+"+b.head()+"*:"+mirror(b.home)+"whole*")
	}
	if except != "" && q.commitOf(except) != "" {
		history = except + ".." + history
	}
	for _, entry := range q.fields("log", "-z", "--reverse", "--topo-order", "--format=%H %at%n%B", "--grep="+itemTrailer+": ", history, "--") {
		head := strings.Fields(entry)
		second, _ := strconv.ParseInt(head[1], 10, 64) // Git has written it
		for _, found := range mentionForm.FindAllStringSubmatch(entry, -1) {
			if generation, err := strconv.ParseUint(found[2], 10, 64); err == nil && state.CheckKey(found[1]) == "" { // a person may write anything
				all = append(all, mention{attemptID{found[1], generation}, head[0], (second + 1) * 1000})
			}
		}
	}
	return all
}

func attemptsOf(mentions []mention) map[attemptID]bool {
	ids := map[attemptID]bool{}
	for _, m := range mentions {
		ids[m.attemptID] = true
	}
	return ids
}

// listItems returns the items in a state that were last worked on for this branch, in the order in which they ended.
func (b *Branch) listItems(ctx context.Context, in boardpb.LeaseState) (rows []*wirepb.LeaseRow, err error) {
	for q := (&wirepb.LeasesQuery{Pattern: "**", States: []boardpb.LeaseState{in}, Limit: 1000}); ; {
		page, _, err := b.Board.Leases(ctx, q, client.ReadOptions{})
		rows = append(rows, slices.DeleteFunc(page.GetLeases(), func(row *wirepb.LeaseRow) bool { return row.GetLanding().GetBranch() != b.Name })...)
		q.After = page.GetNext()
		if q.After == "" {
			slices.SortStableFunc(rows, func(x, y *wirepb.LeaseRow) int { return cmp.Compare(x.Lease.EndedWallMs, y.Lease.EndedWallMs) })
			return rows, err
		}
	}
}

// findDropped returns all done items of the branch. It also returns the commits that those items have landed since the baseline, but
// that the commit named history does not contain. It takes the commits from the board, because it may be that no clone has ever fetched
// a dropped commit.
func (b *Branch) findDropped(q *inquiry, history string, base baseline) (done []*wirepb.LeaseRow, dropped []mention) {
	if q.err == nil {
		done, q.err = b.listItems(q.ctx, boardpb.LeaseState_LEASE_STATE_DONE)
	}
	named := attemptsOf(b.mentions(q, history, base.Commit))
	for _, row := range done {
		for _, m := range b.landingsOf(q, row) {
			// If landing was resumed without this commit and the item was done again later, the new commit replaces it.
			redone := slices.ContainsFunc(base.Drops, func(wallMs int64) bool { return m.wallMs <= wallMs && wallMs < row.Lease.EndedWallMs })
			expected := m.wallMs > base.WallMs && !redone
			if expected && !named[m.attemptID] && !q.contains(history, m.commit) {
				dropped = append(dropped, m)
			}
		}
	}
	return done, dropped
}

// landingsOf lists the commits that an item has landed on this branch. An item that was done and then sent back for a
// correction has several. The branch needs them all, because the correction builds on the first.
func (b *Branch) landingsOf(q *inquiry, row *wirepb.LeaseRow) (all []mention) {
	for _, p := range row.Lease.Previous {
		id := attemptID{row.Lease.Key, p.Generation}
		note := landnote.Note{Branch: b.Name, Commit: row.Landing.Commit}
		if p.EndedBy != boardpb.EndedBy_ENDED_BY_COMPLETED || q.err != nil {
			continue
		}
		// The row has the landing of only one attempt. For any other, read that attempt's note.
		if p.Generation != row.Landing.Generation {
			item, err := b.readItem(q.ctx, id.Key)
			note = id.noteIn(item.GetReview())
			q.err = err
		}
		if note.Branch == b.Name && landnote.IsCommit(note.Commit) {
			all = append(all, mention{id, note.Commit, p.EndedWallMs})
		}
	}
	return all
}

// compareItems compares the board with the branch whose newest commit is head. It fills in s.OnlyOnBoard and
// s.OnlyOnBranch, and sets s.baseline to the one that applies if landing is resumed at head.
func (b *Branch) compareItems(ctx context.Context, s *State, head string) error {
	q := b.clone.inquire(ctx)
	var onlyInTip, onlyInHead []mention
	hasTip := s.Tip != "" && q.commitOf(s.Tip) != ""
	if hasTip {
		onlyInTip, onlyInHead = b.mentions(q, s.Tip, head), b.mentions(q, head, s.Tip)
	}
	oldBaselineMs := s.baseline.WallMs // 0 if there is no baseline
	// If a commit of the branch has exactly the files of the tip, a squash has replaced the commits and nothing is lost.
	squashed := len(onlyInTip) > 0 && !s.baseline.Dropped &&
		strings.Contains(q.run("log", "--format=%T", s.Tip+".."+head, "--"), q.objectOf(s.Tip+"^{tree}"))
	if squashed {
		s.baseline = baseline{}
	} else if s.tip.stored != nil { // the board has a tip, even if this clone lacks its commit
		rebased := attemptsOf(onlyInHead)
		for _, m := range onlyInTip { // unlike findDropped, this also finds items that the board has purged
			if !rebased[m.attemptID] {
				s.OnlyOnBoard = append(s.OnlyOnBoard, m.Key)
			}
		}
		_, dropped := b.findDropped(q, head, s.baseline)
		s.baseline.Dropped = false
		for _, m := range dropped {
			// Without a baseline, the item may be from an earlier branch of this name. It then counts only if the tip contains its
			// commit, or if this clone has no tip to check against.
			if oldBaselineMs > 0 || !hasTip || q.contains(s.Tip, m.commit) {
				s.OnlyOnBoard = append(s.OnlyOnBoard, m.Key)
				s.dropped = append(s.dropped, m.attemptID)
				s.baseline.Dropped = true
				// The baseline stays before the dropped commit, so that later comparisons still find it.
				s.baseline.WallMs = min(cmp.Or(s.baseline.WallMs, m.wallMs), m.wallMs-1)
			}
		}
		s.OnlyOnBoard = without(s.OnlyOnBoard, nil) // removes repeats
	}
	// The board may not know of the attempts that only the branch has, if they are no older than the baseline.
	known := attemptsOf(onlyInTip)
	unknown := slices.DeleteFunc(onlyInHead, func(m mention) bool { return known[m.attemptID] || m.wallMs < oldBaselineMs })
	if s.tip.Incarnation != b.Board.Incarnation() {
		onRemote := s.Head != ""
		unknown = append(b.landedElsewhere(q, head, onRemote), unknown...)
	}
	return cmp.Or(q.err, b.findUnfinished(ctx, s, unknown))
}

// landedElsewhere lists the commits that another incarnation of the board has landed: the board itself before it was
// restored, or its original if it is a fork. It does not use the tip, because a backup from before the first worker has
// none.
//
// An unrelated item may have had the same key earlier. So a commit counts only if it is newer than the item.
func (b *Branch) landedElsewhere(q *inquiry, head string, onRemote bool) (found []mention) {
	described, _, err := b.Board.Describe(q.ctx, client.ReadOptions{})
	q.err = cmp.Or(q.err, err)
	board := described.GetHead()
	// Each restore starts a new range of generations, so a lower generation is from before the last restore.
	firstGeneration := board.GetRestores() << 40
	wasRestored := firstGeneration != 0
	// A fork is not marked as one, but it begins without events, and so looks like a board whose events were trimmed.
	mayBeFork := onRemote && board.GetTrimmedChangeRev() > 0
	if !wasRestored && !mayBeFork {
		return nil
	}
	// After a restore, all commits of the branch are read. For a fork, only those are that the clone's HEAD lacks.
	except := ""
	if !wasRestored {
		except = q.lookUp("merge-base", cmp.Or(q.commitOf("HEAD"), head), head)
	}
	for _, m := range b.mentions(q, head, except) {
		item, _, err := b.Board.Get(q.ctx, m.Key, client.ReadOptions{})
		if err != nil && !isFinal(err) {
			q.err = err
			break
		}
		if err != nil {
			continue
		}
		posted := item.GetEntry().GetWallMs()
		beforeRestore := m.Generation < firstGeneration
		copiedByFork := mayBeFork && posted < board.CreatedWallMs
		if posted < m.wallMs && (beforeRestore || copiedByFork) {
			found = append(found, m)
		}
	}
	return found
}

// findUnfinished sets s.OnlyOnBranch to the items that the board would still run although the branch has their commits.
// It leaves out an item that was completed and then sent back, because that item is meant to run again.
func (b *Branch) findUnfinished(ctx context.Context, s *State, onBranch []mention) error {
	s.commits = map[string]string{}
	for _, m := range onBranch {
		item, err := b.readItem(ctx, m.Key)
		if err != nil && !isFinal(err) {
			return err
		}
		sentBack := slices.ContainsFunc(item.GetLease().GetPrevious(), func(p *boardpb.Previous) bool {
			return p.EndedBy == boardpb.EndedBy_ENDED_BY_COMPLETED && p.Generation >= m.Generation
		})
		l := item.GetLease()
		wouldRun := l.GetPosted() && l.State != boardpb.LeaseState_LEASE_STATE_DONE && !l.Cancelled
		if wouldRun && !sentBack {
			s.OnlyOnBranch = append(s.OnlyOnBranch, m.Key)
			s.commits[m.Key] = m.commit
		}
	}
	s.OnlyOnBranch = without(s.OnlyOnBranch, nil) // removes repeats
	return nil
}

// without returns the keys that are not among others, in their order and without repeats.
func without(keys, others []string) (rest []string) {
	seen := map[string]bool{}
	for i, key := range slices.Concat(others, keys) {
		if !seen[key] && i >= len(others) {
			rest = append(rest, key)
		}
		seen[key] = true
	}
	return rest
}

var errPrerequisiteDropped = errors.New("builds on a done item that the branch has lost")

// checkPrerequisites returns an error if the item depends on a dropped item, directly or through other done items. The
// item then waits until a person has the dropped one done again, or accepts its loss.
func (a *attempt) checkPrerequisites(ctx context.Context, item *boardpb.Lease, v view) error {
	a.landingStart = v.tip.Start
	a.hasPrerequisites = len(item.Needs)+len(item.After) > 0
	// lacksNothing remembers the start of landing under which the branch was seen to have all done items.
	if !a.hasPrerequisites || a.lacksNothing.Load() == v.tip.Start {
		return nil
	}
	base, err := a.readBaseline(ctx, v)
	if err != nil || !base.Dropped {
		return err
	}
	q := a.clone.inquire(ctx)
	done, dropped := a.findDropped(q, v.base(), base)
	if q.err == nil && len(dropped) == 0 {
		a.lacksNothing.Store(v.tip.Start)
	}
	causes := map[string]string{} // for each affected done item, the dropped item on which it builds
	for _, m := range dropped {
		causes[m.Key] = m.Key
	}
	for _, row := range done {
		if cause := causeAmong(causes, row.Lease); cause != "" {
			causes[row.Lease.Key] = cause
		}
	}
	if cause := causeAmong(causes, item); cause != "" && q.err == nil {
		return fmt.Errorf("%s %w. To do that again, run %s. To go on without it, run this in a clone: %s --accept-dropped",
			a.id.Key, errPrerequisiteDropped, a.RedoHint(cause), a.ResumeHint)
	}
	return q.err
}

// causeAmong returns the dropped item behind the first affected prerequisite of an item, or "". If a prerequisite is a
// pattern, the least key wins, so that the answer does not depend on the order of the map.
func causeAmong(causes map[string]string, item *boardpb.Lease) (first string) {
	for _, before := range slices.Concat(item.Needs, item.After) {
		if first = cmp.Or(first, causes[before]); first != "" {
			break
		}
		if p, why := state.ParsePattern(before); why == "" && !p.Literal() {
			for key, cause := range causes {
				if p.Match(key) {
					first = min(cmp.Or(first, cause), cause)
				}
			}
		}
	}
	return first
}
