package state

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// A long file of the board is read in parts. This file remembers how far each loop, which is a client's session, has
// read such a file, and finds the range of a file that has changed since a version.

const (
	// maxFileParts is how many files a loop can be reading in parts at once.
	maxFileParts = 8
	// maxChangesBack is how many changes of the files' history ChangedSince looks through at most.
	maxChangesBack = 1000
)

// SeenThrough is the line of a file's current version up to which the calling loop has read it in parts, or 0.
func (x *Txn) SeenThrough(f *boardpb.File) uint32 {
	for _, p := range x.FileSeen(x.cmd.GetLoop()).GetParts() {
		if p.File == f.Number && p.Version == f.Version {
			return p.Through
		}
	}
	return 0
}

// SeesFileThrough notes that the calling loop knows a file up to a line (feature level 3).
func (x *Txn) SeesFileThrough(f *boardpb.File, line uint32) {
	loop := x.cmd.GetLoop()
	old := x.FileSeen(loop)
	parts := append(partsWithout(old, f), &boardpb.FilePart{File: f.Number, Version: f.Version, Through: line})
	const drop = false
	seenTable.put(x, loop, &boardpb.FileSeen{Loop: loop, Files: old.GetFiles(), Versions: old.GetVersions(), EndedRev: old.GetEndedRev(),
		Cursors: old.GetCursors(), Parts: parts[max(0, len(parts)-maxFileParts):]}, drop)
}

func partsWithout(s *boardpb.FileSeen, f *boardpb.File) []*boardpb.FilePart {
	return slices.DeleteFunc(slices.Clone(s.GetParts()), func(p *boardpb.FilePart) bool { return p.File == f.Number })
}

// ChangedSince returns a range of bytes that contains all that has changed in a file since an earlier version. The range is
// the whole file if the history does not reach that far. If text was only removed, from == to. changed is false if the file
// was only moved.
func (x *Txn) ChangedSince(f *boardpb.File, version uint64) (from, to int, changed bool) {
	h := &x.head.files
	// The loop goes back through the changes, newest first. size is the file's length at that point of the history. from and
	// tail are how many bytes at its start and at its end no change has touched.
	size := len(f.Text)
	from, tail := size, size
	for n := h.nextChange; version > 0 && n > h.oldestChange && h.nextChange-n < maxChangesBack; n-- {
		c, _ := lookup(x, fileChangeTable, revKey(n-1, ""))
		if c.GetFile() != f.Number {
			continue
		}
		// Give up at a change that does not fit the text. Only an imported board can have such a change.
		if c.At > uint64(size) || len(c.Added) > size-int(c.At) {
			break
		}
		if at := int(c.At); len(c.Added)+len(c.Removed) > 0 {
			changed = true
			tail = min(tail, size-at-len(c.Added))
			size = size - len(c.Added) + len(c.Removed) // the length before this change
			// An insertion that begins with a newline leaves the line before it as it was.
			if len(c.Removed) == 0 && len(c.Added) > 1 && c.Added[0] == '\n' {
				at++
			}
			from = min(from, at)
		}
		if c.Version == version+1 { // this was the first change after the earlier version
			return from, max(from, len(f.Text)-tail), changed
		}
	}
	return 0, len(f.Text), true
}
