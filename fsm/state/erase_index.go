package state

import (
	"cmp"
	"encoding/binary"
	"strings"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// An erasure finds the keys of a pattern in several indexes, because what belongs to a key may outlast its record. This file
// searches them, and keeps the one that only erasures read.

// A KeyIndex is an index whose entries begin with a key, and are in the order of those keys.
type KeyIndex int

// The indexes, in the order in which an erasure goes through them. Those after the first two find what an earlier removal has left.
const (
	IndexOfLeases   KeyIndex = iota // the keys with a lease record
	IndexOfVersions                 // the keys with versions
	IndexOfWork                     // the items for which a version was written under another key
	IndexOfWaits                    // the items of which a job has a record
	IndexOfCauses                   // the items for whose results a trigger has posted an item, or still owes one
	IndexOfRules                    // the queue rules and groups that have a reason; see erase_rules.go
	KeyIndexes                      // their number
)

// followWork keeps board.work, which leads from an item to each version with a value that was written for it under another key.
// The item's own record lists only the newest few, and may be gone before them.
func (b *board) followWork(p *packed, isKept bool) {
	if p.lists&isForOtherKey == 0 {
		return
	}
	var header boardpb.Entry
	p.readHeader(&header)
	item, version := header.ForClaim.GetKey(), sparedKey(p.key(), p.Version)
	if header.Keep {
		item = lastingPrefix + item
	}
	before := b.work.pairs.Len()
	if isKept {
		b.work.add(item, version)
	} else {
		b.work.remove(item, version)
	}
	// The version has the item's key too, which its live bytes leave out.
	price := workEntryMemory + int(allocated(uint64(2*len(item)+len(version))))
	b.workMemory += price * (b.work.pairs.Len() - before)
}

const workEntryMemory = 48 // the price of an element of board.work, beside its text

// lastingPrefix sets apart in board.work the versions that are to outlast their item, such as a job's update of a shared counter.
// Others rely on them, so an erasure of the item only names them. Seek passes over such a prefix.
const lastingPrefix = "lasting:"

// LastingWork visits the versions that were written for the items of a pattern, and that are to outlast them.
func (b *Board) LastingWork(p Pattern, each func(Ref)) {
	eachPair(treesOf(b).work, lastingPrefix+p.Prefix(), func(item, version string) bool {
		if p.Match(strings.TrimPrefix(item, lastingPrefix)) {
			key, number, _ := strings.Cut(version, "\x00")
			each(Ref{Kind: RefKey, Key: key, Number: binary.BigEndian.Uint64([]byte(number))})
		}
		return true
	})
}

// Seek takes one step of a walk over the keys of an index that match a pattern. It looks at the first key from a place on, and
// returns that key if it matches. next is the place to go on from, or "" at the end. What this Txn staged does not show.
func (x *Txn) Seek(in KeyIndex, p Pattern, from string) (match, next string) {
	x.s.budget.Spend(limits.ReadWork)
	x.s.meter.spend(1)
	if in == IndexOfRules {
		return p.seekReason(x.firstRules, from)
	}
	from = max(from, p.Prefix())
	var entry string
	first := func(text string) bool { entry = text; return false }
	switch in {
	case IndexOfLeases:
		x.LeaseKeys(from, first)
	case IndexOfVersions:
		x.EntryKeys(from, first)
	case IndexOfWork:
		x.b.work.pairs.Ascend(from, first)
	case IndexOfWaits:
		x.b.suspend.waits.pairs.Ascend(from, first)
	default:
		posted, owed := firstHead(&x.b.lineage.triggered.pairs, from), firstHead(&x.b.lineage.firings.pairs, from)
		entry = min(cmp.Or(posted, owed), cmp.Or(owed, posted))
	}
	return p.step(entry)
}

// Seek is that of a Txn, but without the items that triggers owe, for which a reader has no index.
func (b *Board) Seek(in KeyIndex, p Pattern, from string) (match, next string) {
	if in == IndexOfRules {
		return p.seekReason(b.firstRules, from)
	}
	from = max(from, p.Prefix())
	var entry string
	first := func(text string) bool { entry = text; return false }
	switch trees := treesOf(b); {
	case in == IndexOfLeases:
		leaseTable.in(b.published).ascend(from, b.at, func(key string, _ storedLease) bool { return first(key) })
	case in == IndexOfVersions:
		entryTable.in(b.published).ascend(from, b.at, func(key string, _ *Key) bool { return first(key) })
	case in == IndexOfWork && trees.work != nil:
		trees.work.Ascend(from, first)
	case in == IndexOfWaits && trees.awaited != nil:
		trees.awaited.Ascend(from, first)
	case in == IndexOfCauses:
		entry = firstHead(trees.triggered, from)
	}
	return p.step(entry)
}

// behindKey follows a key to make a text that sorts behind all entries of that key, and before every other key above it.
const behindKey = "!"

// step is the result of a Seek that has found an entry, or "" at the end of the index.
func (p Pattern) step(entry string) (match, next string) {
	key, _, _ := strings.Cut(entry, "\x00")
	switch kind, _, isTyped := strings.Cut(key, ":"); {
	case key == "":
		return "", ""
	case isTyped:
		return "", kind + ";" // behind all locks or refs of this kind
	case strings.Contains(key, "*"): // a job waits for this pattern
		return "", key + behindKey
	case p.Match(key):
		return key, key + behindKey
	}
	return "", p.skip(key)
}

// skip returns the least text above a key that a match can begin with, or "" if there is none. The key must not match. With it,
// a walk for */acme/** takes a few steps for each first segment, however many keys the others have.
func (p Pattern) skip(key string) string {
	folder := "" // the segments of the key that match so far, each with its slash
	for i, glob := range p.segments {
		segment, _, isDeeper := strings.Cut(key[len(folder):], "/")
		fixed, _, hasStar := strings.Cut(glob, "*")
		isLast := i == len(p.segments)-1
		least := folder + fixed
		if !hasStar && !isLast {
			least += "/"
		}
		switch {
		case key < least:
			return least
		case !strings.HasPrefix(key, least), !hasStar && isLast:
			return behindFolder(folder)
		case !isDeeper:
			return key + behindKey
		case isLast, !matchSegment(glob, segment):
			return behindFolder(folder + segment + "/")
		}
		folder += segment + "/"
	}
	return key + behindKey
}

// behindFolder is the least text above all keys in a folder, or "" for the top one.
func behindFolder(folder string) string {
	if folder == "" {
		return ""
	}
	return folder[:len(folder)-1] + string('/'+1)
}

// WorkFor visits the versions with a value that were written for an item under other keys, in the order of those keys, from one
// key on. What this Txn staged does not show.
func (x *Txn) WorkFor(item, from string, each func(key string, version uint64) bool) {
	workIn(&x.b.work.pairs, item, from, each)
}

// WorkFor is that of a Txn.
func (b *Board) WorkFor(item, from string, each func(key string, version uint64) bool) {
	workIn(treesOf(b).work, item, from, each)
}

func workIn(pairs *stringSet, item, from string, each func(key string, version uint64) bool) {
	if pairs == nil {
		return
	}
	prefix := item + "\x00"
	pairs.Ascend(prefix+from, func(pair string) bool {
		version, isOfItem := strings.CutPrefix(pair, prefix)
		key, number, _ := strings.Cut(version, "\x00")
		return isOfItem && each(key, binary.BigEndian.Uint64([]byte(number)))
	})
}

// IsOnlyWorkFor tells whether a key is no item, and each of its versions was written for this one. A delete at its end does not
// count. What this Txn staged does not show.
func (x *Txn) IsOnlyWorkFor(item, key string) bool {
	return x.b.packedLease(key) == nil && isOnlyWork(&x.b.work.pairs, item, key, x.Before(key), x.eachSpared)
}

// IsOnlyWorkFor is that of a Txn.
func (b *Board) IsOnlyWorkFor(item, key string) bool {
	return b.Lease(key) == nil && isOnlyWork(treesOf(b).work, item, key, b.Key(key), b.eachSpared)
}

// isOnlyWork only counts, and no further than the item's own versions. Thousands of items may have their results under one key.
func isOnlyWork(pairs *stringSet, item, key string, k *Key, eachSpared func(string, func(*packed) bool)) bool {
	others := len(k.versions)
	if k.Deleted() {
		others--
	}
	workIn(pairs, item, key, func(found string, _ uint64) bool {
		if found == key {
			others--
		}
		return found == key
	})
	eachSpared(key, func(*packed) bool { others++; return others <= 0 })
	return others == 0
}

func (b *Board) eachSpared(key string, each func(*packed) bool) {
	sparedTable.in(b.published).ascend(sparedPrefix(key), b.at, func(_ string, p *packed) bool { return p.key() == key && each(p) })
}

// TriggeredBy visits the keys of the items that triggers have posted for the results of an item.
func (x *Txn) TriggeredBy(item string, each func(key string)) {
	eachPair(&x.b.lineage.triggered.pairs, item+"\x00", func(_, key string) bool {
		x.s.budget.Spend(limits.ReadWork)
		each(key)
		return true
	})
}

// TriggeredBy is that of a Txn.
func (b *Board) TriggeredBy(item string, each func(key string)) {
	eachPair(treesOf(b).triggered, item+"\x00", func(_, key string) bool { each(key); return true })
}

// OwedFor visits the firings for the results of an item.
func (x *Txn) OwedFor(item string, each func(*boardpb.Firing)) {
	eachPair(&x.b.lineage.firings.pairs, item+"\x00", func(_, id string) bool {
		if f, found := lookup(x, firingTable, id); found {
			each(f)
		}
		return true
	})
}

// RemovedSince visits the keys that were deleted or removed after a rev, as far as the board has those events.
func (x *Txn) RemovedSince(rev uint64, each func(key string)) {
	log, ev := &x.b.changes, new(boardpb.Event)
	for o := log.seekOr(rev+1, 0); o < log.next; o++ {
		if log.peek(o, ev); ev.Kind == boardpb.Kind_KIND_DELETE {
			each(strings.Clone(ev.Key))
		}
	}
}
