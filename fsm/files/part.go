package files

import (
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A loop (an agent's session) may overwrite a shared file only if it has seen the current version. This file deals with
// views that show only a part of a file, and with writes that name the version they expect.

// lineNumberBytes is the room that a line number takes. The text that a model gets has one in front of each line.
const lineNumberBytes = 7

// shownWithin answers a view of a file as Shown does, but keeps only the whole lines that fit into the view's MaxBytes. It
// always keeps the first line.
func shownWithin(f *boardpb.File, o *boardpb.FileView) *boardpb.Result {
	r := Shown(f, o.ViewRange)
	if o.MaxBytes == 0 {
		return r
	}
	end, room := 0, int(min(o.MaxBytes, 1<<30))
	for line := range strings.Lines(string(r.Value)) {
		room -= len(line) + lineNumberBytes
		if room < 0 && end > 0 {
			break
		}
		end += len(line)
	}
	r.Value = r.Value[:end]
	return r
}

// seePart records that the loop has viewed the lines in the answer r. The loop has seen the file once its
// views have covered, from the top down, all that changed since the version that it knows. Until then, seePart notes in r
// which lines are left.
func seePart(x *state.Txn, f *boardpb.File, r *boardpb.Result) {
	loop := x.Command().Loop
	if x.Loop(loop) == nil || sees(x, f) {
		return
	}
	lineOf := func(at int) uint32 { return min(uint32(strings.Count(f.Text[:at], "\n")+1), r.File.Lines) }
	start, end, changed := x.ChangedSince(f, state.SeenVersion(x.FileSeen(loop), f.Number))
	unseenFrom, unseenTo := max(lineOf(start), x.SeenThrough(f)+1), lineOf(max(start, end-1))
	shownFrom, shownTo := r.File.FromLine, r.File.FromLine+uint32(countLines(string(r.Value)))-1
	switch {
	case !changed, shownFrom <= unseenFrom && shownTo >= unseenTo: // no unseen line is left
		x.SeesFile(f)
		return
	case shownFrom <= unseenFrom && shownTo >= unseenFrom: // the view covers the first of the unseen lines
		x.SeesFileThrough(f, shownTo)
		unseenFrom = shownTo + 1
	}
	r.File.UnseenFrom, r.File.UnseenTo = unseenFrom, unseenTo
}

// mustBeAt refuses a write that expects a version other than the file's. Version 0 means that the file must not exist. Agents
// that share a loop need this check, because a view by one of them counts as seen by all.
func mustBeAt(version *uint64, path string, f *boardpb.File) *boardpb.Result {
	switch {
	case version == nil || *version == f.GetVersion():
		return nil
	case f == nil:
		return missing(path)
	}
	return &boardpb.Result{Outcome: notSeen, Field: "if_version", Key: state.FileKey(f.Number), Version: f.Version, Author: f.Author, AuthorWallMs: f.WallMs}
}
