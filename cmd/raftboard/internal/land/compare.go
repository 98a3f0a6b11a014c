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
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/system/lazyregexp"
	"raftboard/internal/worker/landnote"
	wirepb "raftboard/transport/pb"
)

// This file finds the items on which the board and the branch disagree.

// baseline says from where on they have to agree. Earlier items may belong to another day's branch of the same name.
// It is no part of the tip, because older workers drop the fields that they do not know.
type baseline struct {
	Start   string  `json:"start"` // as in the tip
	Commit  string  `json:"commit"`
	WallMs  int64   `json:"wall_ms"`
	Dropped bool    `json:"dropped,omitempty"` // landing was resumed without some done items
	Drops   []int64 `json:"drops,omitempty"`   // when that was, for the last few times
}

const maxDrops = 64

// readBaseline goes by the date of the start ref if an older worker has started or resumed landing.
func (b *Branch) readBaseline(ctx context.Context, v view) (base baseline, err error) {
	stored, err := b.readPointer(ctx, baselinePointer)
	if err != nil || json.Unmarshal(stored, &base) == nil && (base.Start == v.tip.Start || v.tip.Start == "") {
		return base, err
	}
	var date string
	if start := v.refs[startRefs+v.tip.Start]; start != "" {
		date, err = b.clone.run(ctx, "log", "-1", "--format=%ct", start, "--")
	}
	second, _ := strconv.ParseInt(date, 10, 64) // 0 stands for unknown
	return baseline{WallMs: second * 1000}, err
}

// mention is an attempt that a commit names. Its trailers survive a rebase, and usually a squash, which indents them.
type mention struct {
	attemptID
	commit string
	wallMs int64 // no earlier than the commit was made
}

var mentionForm = lazyregexp.New(`(?ms)^\s*` + itemTrailer + `: (\S+).*?^\s*` + generationTrailer + `: (\d+)`) // constant: see mention

// mentions lists those of a history, the oldest first. It leaves out the history of another commit, if the clone has that.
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

// listItems returns those that were last worked on for this branch, in the order in which they ended.
func (b *Branch) listItems(ctx context.Context, in boardpb.LeaseState) (rows []*wirepb.LeaseRow, err error) {
	for q := (&wirepb.LeasesQuery{Pattern: "**", States: []boardpb.LeaseState{in}, Limit: 1000}); ; {
		page, _, err := b.Board.Leases(ctx, q, client.ReadOptions{})
		rows = append(rows, slices.DeleteFunc(page.GetLeases(), func(row *wirepb.LeaseRow) bool { return row.GetLanding().GetBranch() != b.Name })...)
		if q.After = page.GetNext(); q.After == "" {
			slices.SortStableFunc(rows, func(x, y *wirepb.LeaseRow) int { return cmp.Compare(x.Lease.EndedWallMs, y.Lease.EndedWallMs) })
			return rows, err
		}
	}
}

// findDropped lists the done items, and those of their commits that a history lacks. It asks the board, because no clone
// need have fetched such a commit.
func (b *Branch) findDropped(q *inquiry, history string, base baseline) (done []*wirepb.LeaseRow, dropped []mention) {
	if q.err == nil {
		done, q.err = b.listItems(q.ctx, boardpb.LeaseState_LEASE_STATE_DONE)
	}
	named := attemptsOf(b.mentions(q, history, base.Commit))
	for _, row := range done {
		for _, m := range b.landingsOf(q, row) {
			redone := slices.ContainsFunc(base.Drops, func(wallMs int64) bool { return m.wallMs <= wallMs && wallMs < row.Lease.EndedWallMs })
			if m.wallMs > base.WallMs && !redone && !named[m.attemptID] && !q.contains(history, m.commit) {
				dropped = append(dropped, m)
			}
		}
	}
	return done, dropped
}

// landingsOf has several for an item that was sent back, because its correction builds on its first commit.
func (b *Branch) landingsOf(q *inquiry, row *wirepb.LeaseRow) (all []mention) {
	for _, p := range row.Lease.Previous {
		id, note := attemptID{row.Lease.Key, p.Generation}, landnote.Note{Branch: b.Name, Commit: row.Landing.Commit}
		if p.EndedBy != boardpb.EndedBy_ENDED_BY_COMPLETED || q.err != nil {
			continue
		}
		if p.Generation != row.Landing.Generation {
			item, err := b.readItem(q.ctx, id.Key)
			note, q.err = id.noteIn(item.GetReview()), err
		}
		if note.Branch == b.Name && landnote.IsCommit(note.Commit) {
			all = append(all, mention{id, note.Commit, p.EndedWallMs})
		}
	}
	return all
}

// compareItems fills in the two lists of a state, and the baseline with which landing would go on from head.
func (b *Branch) compareItems(ctx context.Context, s *State, head string) error {
	q := b.clone.inquire(ctx)
	var behind, ahead []mention
	hasTip := s.Tip != "" && q.commitOf(s.Tip) != ""
	if hasTip {
		behind, ahead = b.mentions(q, s.Tip, head), b.mentions(q, head, s.Tip)
	}
	began := s.baseline.WallMs
	if len(behind) > 0 && !s.baseline.Dropped && strings.Contains(q.run("log", "--format=%T", s.Tip+".."+head, "--"), q.objectOf(s.Tip+"^{tree}")) { // a squash keeps the files
		s.baseline = baseline{}
	} else if s.tip.stored != nil {
		kept := attemptsOf(ahead)
		for _, m := range behind { // these include purged items
			if !kept[m.attemptID] {
				s.OnlyOnBoard = append(s.OnlyOnBoard, m.Key)
			}
		}
		_, dropped := b.findDropped(q, head, s.baseline)
		s.baseline.Dropped = false
		for _, m := range dropped {
			if began > 0 || !hasTip || q.contains(s.Tip, m.commit) {
				s.OnlyOnBoard = append(s.OnlyOnBoard, m.Key)
				s.baseline.Dropped, s.baseline.WallMs = true, min(cmp.Or(s.baseline.WallMs, m.wallMs), m.wallMs-1)
			}
		}
		s.OnlyOnBoard = without(s.OnlyOnBoard, nil)
	}
	known := attemptsOf(behind)
	ahead = slices.DeleteFunc(ahead, func(m mention) bool { return known[m.attemptID] || m.wallMs < began })
	if s.tip.Incarnation != b.Board.Incarnation() {
		ahead = append(b.landedElsewhere(q, head, s.Head != ""), ahead...)
	}
	return cmp.Or(q.err, b.findUnfinished(ctx, s, ahead))
}

// landedElsewhere lists what the board landed before it was restored, or what its original has landed if it is a fork. It needs no
// tip, because a copy from before the first worker has none. A key may have been used on an earlier day, so it goes by the dates.
func (b *Branch) landedElsewhere(q *inquiry, head string, onRemote bool) (found []mention) {
	described, _, err := b.Board.Describe(q.ctx, client.ReadOptions{})
	board, except := described.GetHead(), ""
	firstGeneration, mayBeFork := board.GetRestores()<<40, onRemote && board.GetTrimmedChangeRev() > 0 // a fork begins without events
	if q.err = cmp.Or(q.err, err); firstGeneration == 0 && !mayBeFork {
		return nil
	} else if firstGeneration == 0 {
		except = q.lookUp("merge-base", cmp.Or(q.commitOf("HEAD"), head), head)
	}
	for _, m := range b.mentions(q, head, except) {
		item, _, err := b.Board.Get(q.ctx, m.Key, client.ReadOptions{})
		if err != nil && !isFinal(err) {
			q.err = err
			break
		}
		if posted := item.GetEntry().GetWallMs(); err == nil && posted < m.wallMs && (m.Generation < firstGeneration || mayBeFork && posted < board.CreatedWallMs) {
			found = append(found, m)
		}
	}
	return found
}

// findUnfinished notes the items that the branch has, and that the board would run without having sent them back.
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
		if l := item.GetLease(); l.GetPosted() && l.State != boardpb.LeaseState_LEASE_STATE_DONE && !l.Cancelled && !sentBack {
			s.OnlyOnBranch, s.commits[m.Key] = append(s.OnlyOnBranch, m.Key), m.commit
		}
	}
	s.OnlyOnBranch = without(s.OnlyOnBranch, nil)
	return nil
}

// without also drops repeats.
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

// checkPrerequisites holds up an item that builds on a dropped one, also through others, until a person has decided.
func (a *attempt) checkPrerequisites(ctx context.Context, item *boardpb.Lease, v view) error {
	if a.landingStart, a.hasPrerequisites = v.tip.Start, len(item.Needs)+len(item.After) > 0; !a.hasPrerequisites || a.lacksNothing.Load() == v.tip.Start {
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
	causes := map[string]string{} // the dropped item on which a done one builds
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
