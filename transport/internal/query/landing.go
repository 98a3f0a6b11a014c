package query

import (
	"bytes"
	"encoding/json"
	"slices"

	"raftboard/fsm/landnote"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/lazyregexp"
	wirepb "raftboard/transport/pb"
)

// A worker with --git lands a job's changes: it merges them into a branch. It keeps a note of its progress on the board for each
// attempt (package landnote). This file checks those notes, and turns them into what readers see.

// refForm is a constant: the form of the Git refs that a note may contain. It is strict, because people paste these into a shell.
var refForm = lazyregexp.New(`^(refs/raftboard(/[\w,+@-]+)+)?$`)

// landingsOf describes the attempts at an item that have a note, the newest first.
func landingsOf(b *state.Board, key string) (all []*wirepb.Landing) {
	for _, stored := range b.ItemReview(key).GetNotes() {
		if landing := landingOf(b.Lease(key), stored); landing != nil {
			all = append(all, landing)
		}
	}
	// A postponed item hands the same work from attempt to attempt, so such repeats are listed only once.
	return slices.CompactFunc(all, func(x, y *wirepb.Landing) bool { return x.Ref != "" && x.Ref == y.Ref && x.Commit == y.Commit })
}

// presentLanding is the landing of an item's last attempt, or nil if that attempt has no note. It is also nil if the attempt and
// the item disagree on whether the work is done, as when the attempt's result was sent back for another try.
func presentLanding(b *state.Board, l *boardpb.Lease) *wirepb.Landing {
	notes := b.ItemReview(l.GetKey()).GetNotes()
	if len(notes) == 0 || !isLastAttempt(l, notes[0].Generation) ||
		completed(l, notes[0].Generation) != (l.State == boardpb.LeaseState_LEASE_STATE_DONE) {
		return nil
	}
	return landingOf(l, notes[0])
}

// isLastAttempt tells whether a lease generation is that of an item's newest attempt. l.Generation shows that only while the item
// is held, because some ways of ending an attempt raise it without starting a new attempt.
func isLastAttempt(l *boardpb.Lease, generation uint64) bool {
	if l.GetState() == boardpb.LeaseState_LEASE_STATE_HELD {
		return l.Generation == generation
	}
	return len(l.GetPrevious()) > 0 && l.Previous[0].Generation == generation
}

func completed(l *boardpb.Lease, generation uint64) bool {
	return slices.ContainsFunc(l.GetPrevious(), func(p *boardpb.Previous) bool {
		return p.Generation == generation && p.EndedBy == boardpb.EndedBy_ENDED_BY_COMPLETED
	})
}

// landingOf converts a stored note. It returns nil for a note that a worker with --git would not have written. It must check that,
// because whoever holds an item may store any JSON as a note.
func landingOf(l *boardpb.Lease, stored *boardpb.ReviewNote) *wirepb.Landing {
	const maxFiles, maxName, maxProblem, maxRef = 100, 256, 1024, 2048
	var note landnote.Note
	if json.Unmarshal(stored.Note, &note) != nil || note.Branch == "" {
		return nil
	}
	hasBadCommit := note.Commit != "" && !landnote.IsCommit(note.Commit)
	if hasBadCommit || len(note.Ref) > maxRef || !refForm.MatchString(note.Ref) {
		return nil
	}
	out := &wirepb.Landing{Branch: oneLine([]byte(note.Branch), maxName), Stage: stageOf(l, stored.Generation, note),
		Files: note.Files[:min(len(note.Files), maxFiles)], FilesChanged: max(note.FilesChanged, uint32(len(note.Files))),
		Generation: stored.Generation, SinceWallMs: stored.WallMs, Ignored: note.Ignored[:min(len(note.Ignored), landnote.MaxIgnored)]}
	switch out.Stage {
	case "":
		return nil
	case landnote.Unchanged:
		out.Files, out.FilesChanged = nil, 0
	case landnote.Landed:
		out.Commit = note.Commit
		if note.Dropped {
			out.Stage = landnote.Dropped
		}
	case landnote.Abandoned:
		out.Ref = note.Ref
	case landnote.HeldUp:
		out.Problem = oneLine([]byte(note.Problem), maxProblem)
		fallthrough
	case landnote.Saved:
		if hasSavedWork(note) {
			out.Commit, out.Ref, out.OnlyOn = note.Commit, note.Ref, oneLine([]byte(note.OnlyOn), maxName)
		}
	}
	return out
}

func hasSavedWork(note landnote.Note) bool { return note.Commit != "" && note.Ref != "" }

// stageOf corrects the stage of a note by what became of its attempt. It is "" if there is nothing true to show.
func stageOf(l *boardpb.Lease, generation uint64, note landnote.Note) string {
	underWay := slices.Contains([]string{landnote.Working, landnote.Waiting, landnote.Checking, landnote.HeldUp}, note.Stage)
	last := isLastAttempt(l, generation)
	postponed := l.GetState() == boardpb.LeaseState_LEASE_STATE_FREE && l.EndedBy == boardpb.EndedBy_ENDED_BY_RELEASED
	passesWorkOn := underWay && note.Next != nil
	leftWorkBehind := note.Stage == landnote.Saved || note.Stage == landnote.HeldUp || passesWorkOn
	switch {
	// The note is still true if the attempt changed nothing, or landed and completed the item, or was held up and has postponed
	// the item, or is still running.
	case note.Stage == landnote.Unchanged,
		note.Stage == landnote.Landed && note.Commit != "" && completed(l, generation),
		note.Stage == landnote.HeldUp && last && postponed,
		underWay && last && l.State == boardpb.LeaseState_LEASE_STATE_HELD:
		return note.Stage
	case leftWorkBehind && hasSavedWork(note):
		return landnote.Saved
	case underWay && note.Ref != "":
		return landnote.Abandoned
	}
	return ""
}

// landingStatuses is a constant: the stages that a search finds under each of these statuses.
var landingStatuses = map[string][]string{
	"landing": {landnote.Waiting, landnote.Checking, landnote.HeldUp},
	"held_up": {landnote.HeldUp},
}

// inStages returns a filter for the items whose landing is in one of these stages. It searches a note's bytes before it decodes
// them, because a dashboard asks this of all done items once a second.
func inStages(b *state.Board, stages []string) func(*boardpb.ItemReview) bool {
	return func(r *boardpb.ItemReview) bool {
		return len(r.Notes) > 0 && slices.ContainsFunc(stages, func(stage string) bool {
			return bytes.Contains(r.Notes[0].Note, []byte(stage)) && presentLanding(b, b.Lease(r.Key)).GetStage() == stage
		})
	}
}
