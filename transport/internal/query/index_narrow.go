package query

import (
	"cmp"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/view"
	wirepb "raftboard/transport/pb"
)

// A search is narrow if its patterns cover only a small part of a board. Scanning those keys is then cheaper than building an
// index, and often cheaper than using one.

const (
	narrowShare = 16 // a search of less than 1/16 of a board builds no index
	bytesPerKey = 16 // passing a key takes about as long as reading this many bytes of text

	// A search with a pattern spends a little time on every record of an index. In all, that takes about as long as a scan of
	// 1/patternShare of the bytes that the index has in memory.
	patternShare = 4
)

// beatsScan tells whether the board already has an index that would answer a narrow search more quickly than a scan.
func (c *Indexes) beatsScan(name slotName, b *state.Board, actor *boardpb.Actor, request *wirepb.ReadRequest) bool {
	indexCost := 0 // as the bytes that a scan reads in the same time; 0 if there is no index
	c.mu.Lock()
	if s := c.slots[name]; s != nil && s.lacks.way == "" { // the index exists, and has not been given up
		indexCost = s.bytes / patternShare
	}
	c.mu.Unlock()
	return indexCost > 0 && c.isLarge(b) && !readsAtMost(indexCost, b, actor, request)
}

// readsAtMost tells whether a scan for this request would read at most so many bytes. It estimates that from the size of every
// 16th key.
func readsAtMost(bytes int, b *state.Board, actor *boardpb.Actor, request *wirepb.ReadRequest) bool {
	patterns, reader := request.GetView().GetSubscribe(), b.For(actor)
	if text := cmp.Or(request.GetFind().GetPattern(), "**"); text != "**" {
		patterns = []string{text}
	} else if len(patterns) == 0 {
		patterns = readablePatterns(reader)
	}
	// A search of all keys counts as small only on an implicit board, which is the default board before its first write.
	if slices.Contains(patterns, "**") {
		return b.Implicit()
	}
	left := bytes
	keys := 0 // how many keys have matched
	size := 0 // the size of the newest version of the key that was measured last
	var header boardpb.Entry
	for _, text := range patterns[:min(len(patterns), view.MaxPatterns)] {
		pattern, why := state.ParsePattern(text)
		if why != "" {
			return true // the read refuses it
		}
		prefix := pattern.Prefix()
		b.Keys(prefix, func(key string, k *state.Key) bool {
			left -= bytesPerKey
			if pattern.Match(key) && reader.Scope().Reaches(key) {
				keys++
				if keys%16 == 1 {
					size = k.History().ReadHeader(k.History().Len()-1, &header)
					size += int(state.EntryBytes(&header))
				}
				left -= size * k.SinceDelete().Len()
			}
			return left >= 0 && strings.HasPrefix(key, prefix)
		})
	}
	return left >= 0
}
