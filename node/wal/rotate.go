package wal

import (
	"fmt"

	"github.com/hashicorp/raft"
)

// movedShare bounds what Rotate moves to one part in so many of a segment, because appends wait for it.
const movedShare = 8

// Rotate begins a new segment, so that a cut can remove every byte that was written so far. It moves the entries from an index
// on into that segment, unless they are too large. It returns the last entry that stays behind: once the log is cut through
// that one, AwaitRemoved succeeds. If there is no room for a new segment, the log goes on in the old one.
func (l *Log) Rotate(from uint64) (behind uint64, err error) {
	l.write.Lock()
	defer l.write.Unlock()
	if err := l.usable(); err != nil {
		return 0, err
	}
	live := l.index.live
	moved, err := l.movable(max(from, live.first))
	if err != nil {
		return 0, err
	}
	stays := span{live.first, live.next - uint64(len(moved))}
	behind = max(stays.next, 1) - 1
	if stays.first == stays.next {
		stays = span{}
	}
	if err := l.rotate(); err != nil {
		return 0, err
	}
	// The cut and the moved entries are one append, so a crash leaves either both or neither.
	buf, at := l.begin()
	cut := frame{kind: cutKind, append: l.appends + 1, index: stays.first, term: stays.next, more: len(moved) > 0}
	buf = cut.put(buf, l.salt, at+int64(len(buf)), nil, nil)
	firstPlace := at + int64(len(buf))
	if err := l.flush(l.putEntries(buf, at, moved), at); err != nil {
		return 0, err
	}
	l.mu.Lock()
	l.index.cut(stays)
	l.index.addAll(moved, firstPlace)
	l.rotatedTo = l.index.segments[len(l.index.segments)-1].number
	dead := l.index.release()
	l.mu.Unlock()
	l.keeper.remove(dead)
	return behind, nil
}

// movable reads the entries from an index on, or returns none if they are too large. It is called with write held.
func (l *Log) movable(from uint64) (entries []*raft.Log, _ error) {
	room := l.size / movedShare
	for index := from; index < l.index.live.next; index++ {
		e := new(raft.Log)
		if err := l.GetLog(index, e); err != nil {
			return nil, err
		}
		room -= int64(entrySize(e))
		if room < 0 {
			return nil, nil
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// AwaitRemoved returns nil when the files of all segments from before the last Rotate are gone, even after a power loss.
func (l *Log) AwaitRemoved() error {
	// A cut hands its dead segments to the keeper while it holds this lock.
	l.write.Lock()
	err := l.usable()
	if err == nil && l.index.segments[0].number < l.rotatedTo {
		err = fmt.Errorf("segment %s of the log still holds entry %d", segmentName(l.index.segments[0].number), l.index.live.first)
	}
	l.write.Unlock()
	if err != nil {
		return err
	}
	return l.keeper.awaitRemoved()
}
