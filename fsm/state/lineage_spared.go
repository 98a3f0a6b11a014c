package state

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// Retention removes done items by itself, as the setting keep_done asks. But a follower, which is an item that comes after
// others, reads their results. So retention "spares" those items: it keeps them until the follower is done or
// cancelled. A user who sets keep_done relies on the room that it frees, so spared items are removed all the same when the board
// gets near a limit, and the follower is then parked. In this file, an entry is a key or a pattern in a follower's After list.

// Items are spared only while less than this percentage of each limit is used; warnings begin at 80 %. The percentage is higher
// while a follower runs. That follower has been told which files it gets, and the room that its own claim and log take must not
// cause more of them to be removed.
const sparedPercent, sparedPercentWhileHeld = 75, 79

type sparedItems struct {
	byEntry  links     // from a Lineage.SparedFor to the StatusRev and key of each item that has it, so the oldest comes first
	unwanted stringSet // the heads of byEntry whose oldest item no follower waits for; only followSparing changes it
}

func (b *board) followSparedItem(l *boardpb.Lease, sign int) {
	entry := l.Lineage.SparedFor
	at := revKey(lineage.StatusRev(l), l.Key)
	if sign > 0 {
		b.lineage.spared.byEntry.add(entry, at)
	} else {
		b.lineage.spared.byEntry.remove(entry, at)
	}
	b.followSparing(entry)
}

// followSparing works out anew whether an entry belongs in the set unwanted. Call it when the entry's followers, its spared items
// or its PatternRuns have changed. That record says up to which rev no follower waits for the entry's done items.
func (b *board) followSparing(entry string) {
	b.lineage.spared.unwanted.Delete(entry)
	b.eachUnwanted(entry, func(string) bool {
		b.lineage.spared.unwanted.Insert(strings.Clone(entry))
		return false
	})
}

// eachUnwanted visits the spared items of an entry, the oldest first, and stops at the first that a follower waits for.
func (b *board) eachUnwanted(entry string, each func(key string) bool) {
	if pairs := &b.lineage.spared.byEntry.pairs; pairs.Len() > 0 {
		eachPair(pairs, entry+"\x00", func(_, at string) bool {
			rev, key := splitRevKey(at)
			return !b.wants(entry, rev) && each(key)
		})
	}
}

// wants tells whether a pending or parked follower of entry waits for the items that became done at rev.
func (b *board) wants(entry string, rev uint64) bool {
	return rev > b.runsOf(entry).GetSparesAfterRev() && (b.followers.has(entry) || b.lineage.parked[entry] > 0)
}

// SpareExpired keeps an expired item if a follower waits for it, and tells whether it has.
func (x *Txn) SpareExpired(l *boardpb.Lease) bool {
	if retentionIgnoresFollowers(x) || x.b.after.followed+len(x.b.lineage.parked) == 0 {
		return false
	}
	if handsOnAnyResult(x) && !x.hasResultFiles(l) {
		return false
	}
	const noUpload = 0
	for _, entry := range x.entriesOfFollowers(l) {
		if x.b.wants(entry, lineage.StatusRev(l)) && !x.s.isCrowded(x.b, entry, noUpload) {
			x.spareFor(l, entry)
			return true
		}
	}
	return false
}

// entriesOfFollowers lists the keys and patterns under which a follower may wait for l.
func (x *Txn) entriesOfFollowers(l *boardpb.Lease) []string {
	entries := []string{l.Key}
	// An item without a result stays only for a follower that names its key, which would otherwise take it for a lost input.
	if isDone(l) && lineage.StandingOf(l) != lineage.Moot {
		x.eachRunsOf(l, func(entry string) { entries = append(entries, entry) })
		for _, g := range x.groupsMatching(l.Key) { // eachRunsOf misses followers that were posted at feature level 4
			if Covers(g.pattern, l) {
				entries = append(entries, g.pattern.text)
			}
		}
	}
	return entries
}

func (x *Txn) hasResultFiles(l *boardpb.Lease) bool {
	return x.HasAttachments() && isDone(l) && len(x.HeaderAt(splitRef(l.ResultRef)).GetAttachments()) > 0
}

// spareFor records that an item is spared for an entry. With the entry "", the item is no longer spared.
func (x *Txn) spareFor(l *boardpb.Lease, entry string) {
	x.s.budget.Spend(changePrice(l))
	l = x.CloneLease(l)
	lineage.Change(l, func(v *boardpb.Lineage) { v.SparedFor = entry })
	x.PutLease(l)
}

// ReturnSpared stops sparing some of the items that no follower waits for any more, so that retention can remove them.
func (x *Txn) ReturnSpared() {
	left := ExpiredPerStep
	x.b.lineage.spared.unwanted.Scan(func(entry string) bool {
		x.b.eachUnwanted(entry, func(key string) bool {
			if l := x.Lease(key); l != nil {
				x.spareFor(l, "")
			}
			left--
			return left > 0
		})
		return left > 0
	})
}

// isCrowded tells whether a board is too near a limit to spare the items of an entry. upload is the size in bytes of a file that
// is about to be added, or 0.
func (s *State) isCrowded(b *board, entry string, upload uint64) bool {
	percent := uint64(sparedPercent)
	if b.lineage.held[entry] > 0 {
		percent = sparedPercentWhileHeld
	}
	near := func(used, limit uint64) bool { return 100*used >= percent*limit }
	fileLimit := cmp.Or(b.settings.GetMaxBoardAttachmentBytes(), boardpb.DefaultBoardAttachmentBytes)
	if upload > min(fileLimit, cmp.Or(b.settings.GetMaxAttachmentBytes(), boardpb.DefaultAttachmentBytes)) {
		upload = 0 // so large an upload is refused in any case, and needs no room
	}
	// This counts the files that records refer to, and not the stored bytes that count against the file limit. Those fall only
	// when unused files are next swept, so they cannot tell when enough items have been removed.
	files := b.referredBytes + s.boards[ClusterBoard].stored().arriving.of(b.name) + upload
	nearBudget := near(s.memory, BudgetOf(s.cluster).Bytes) || s.hasDiskBudget() && near(s.disk, s.diskBudget)
	return near(b.head.liveBytes, b.maxBytes()) || nearBudget || near(files, fileLimit)
}

func (s *State) noteSparedItems(b *board) {
	if b.lineage.spared.byEntry.pairs.Len() > 0 && b.head.closedRev == 0 {
		s.sparing[b.name] = true
	} else if len(s.sparing) > 0 {
		delete(s.sparing, b.name)
	}
}

// CrowdedOut returns a spared item that must be removed now to make room. The key is "" if there is none. If upload is not nil,
// the room must suffice for that upload too.
func (s *State) CrowdedOut(upload *boardpb.UploadBegin) (board, key string) {
	if len(s.sparing) == 0 {
		return "", ""
	}
	for _, name := range slices.Sorted(maps.Keys(s.sparing)) {
		b := s.boards[name]
		var size uint64
		// Only a new upload to this board adds bytes. One that has begun is counted already.
		_, begun := uploadTable.on(s.boards[ClusterBoard]).get(upload.GetId())
		if upload.GetBoard() == name && !begun && !upload.Renew {
			size = upload.Size
		}
		pair, _ := b.lineage.spared.byEntry.pairs.Min()
		entry, at, _ := strings.Cut(pair, "\x00")
		if !s.Unsettled(name) && !s.Paused(name) && s.isCrowded(b, entry, size) {
			_, key = splitRevKey(at)
			return name, key
		}
	}
	return "", ""
}
