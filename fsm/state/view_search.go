package state

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/triggerinfo"
)

// This file has the reads with which a search of a board avoids loading large values from disk.

// SparedVersions lists the spared versions of a key whose numbers are less than below, the newest first. A spared version has
// left the key's history, but is kept because an item refers to it. Unlike Spared, this method leaves the values unread.
func (b *Board) SparedVersions(key string, below uint64) (spared Entries) {
	table := sparedTable.in(b.published)
	if table.len() == 0 {
		return spared
	}
	table.descend(sparedKey(key, below-1), b.at, func(_ string, p *packed) bool {
		if p.key() != key {
			return false
		}
		if b.showsSpared(p) {
			spared.list = append(spared.list, b.withhold(p))
		}
		return true
	})
	return spared
}

// Copied looks at e, the input of an item that a trigger has posted. It tells whether the trigger has copied into that input the
// reason or the value of the event that set the trigger off. e may be only a header, which is an entry without its value.
// Readers ask this of every such input, so a record whose value lies on disk keeps the answer in memory.
func (b *Board) Copied(e *boardpb.Entry) (reason, value bool) {
	if e.Value == nil {
		p := b.packedAt(e.Key, e.Version)
		if p.apart() != nil {
			return p.lists&copiedReason != 0, p.lists&copiedValue != 0
		}
		e = p.entry()
	}
	return triggerinfo.HasCopiedReason(e.Value), triggerinfo.HasCopiedValue(e.Value)
}

// noteCopied stores the answer of Copied as two bits in p.lists.
func (p *packed) noteCopied(e *boardpb.Entry) {
	if e.Triggered && triggerinfo.HasCopiedReason(e.Value) {
		p.lists |= copiedReason
	}
	if e.Triggered && triggerinfo.HasCopiedValue(e.Value) {
		p.lists |= copiedValue
	}
}

// Replaced is the board that a running restore will replace, or nil. Until then, a node holds both.
func (v *View) Replaced() *Board {
	job, _ := jobTable.in(v.clusterBoard().published).get(jobKey, v.clusterBoard().at)
	return v.Board(job.GetCommand().GetBoardRestore().GetName())
}
