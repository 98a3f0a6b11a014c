package query

import "raftboard/transport/internal/rank"

// A document is one version of a source, and a source is a key, a message or a file. The index numbers both from 0.

// An index is compacted when more than 1/removedShare of its documents, or of their words, have been removed.
const removedShare = 5

// A weight counts some documents and the words in them.
type weight struct{ documents, words int }

func (w *weight) add(words int) { w.documents, w.words = w.documents+1, w.words+words }

// compact frees the memory and the disk space of removed documents, if they are many. It reads no value.
func (u *update) compact() {
	isDue := u.removed.documents*removedShare > u.added.documents || u.removed.words*removedShare > u.added.words
	if u.scrubbing && !u.walking {
		isDue, u.scrubbing = u.removed.documents > 0, false
	}
	if !isDue || u.scan.stopped {
		return
	}
	ids := renumber(len(u.documents), func(id int) bool { return u.documents[id].flags&docRemoved == 0 })
	u.check(u.writer.Renumber(ids))
	if u.err != nil {
		return
	}
	u.documents = rank.Remaining(u.documents, ids)
	newNumbers := u.compactSources(ids)
	u.added, u.removed = weight{}, weight{}
	u.everything = rank.Selection{}
	for id := range uint32(len(u.documents)) {
		d := &u.documents[id]
		d.source, d.cause, d.author = newNumbers[d.source], newNumbers[d.cause], newNumbers[d.author]
		u.added.add(u.words.Length(id))
		// The search of everything also covers the cause of a triggered item, and hides no cause from its reader.
		const causeSearched, causeWithheld = true, false
		u.everything.Set(&u.words, id, d.part(causeSearched, causeWithheld))
	}
}

// compactSources keeps the sources that the remaining documents need, and returns their new numbers.
// ids has the new id of each document.
func (x *index) compactSources(ids []uint32) (numbers []uint32) {
	needed := make([]bool, len(x.sources))
	for _, d := range x.documents {
		needed[d.source], needed[d.cause], needed[d.author] = true, true, true
	}
	// A source is also needed while the flags of other sources' documents, its dependents, depend on it.
	for n, list := range x.dependents {
		x.dependents[n] = translate(list, ids)
		needed[n] = needed[n] || len(x.dependents[n]) > 0
	}
	numbers = renumber(len(needed), func(n int) bool { return needed[n] })
	names, dependents := x.names, x.dependents
	// The loop below builds these three again.
	x.names = new(rank.Names)
	x.dependents = nil
	x.listed = 0 // the capacity of all lists of documents
	for n := range uint32(len(needed)) {
		if !needed[n] {
			continue
		}
		x.names.Add([]byte(names.At(n)))
		x.sources[n].documents = translate(x.sources[n].documents, ids)
		x.listed += cap(x.sources[n].documents)
		for _, id := range dependents[n] {
			x.addDependent(numbers[n], id)
		}
	}
	x.sources = rank.Remaining(x.sources, numbers)
	return numbers
}

// renumber takes things that are numbered from 0 to count-1, and returns the new number of each. Those that stay are numbered from
// 0 without gaps, and the others get rank.Removed.
func renumber(count int, stays func(int) bool) []uint32 {
	numbers, next := make([]uint32, count), uint32(0)
	for n := range numbers {
		numbers[n] = rank.Removed
		if stays(n) {
			numbers[n] = next
			next++
		}
	}
	return numbers
}

// translate overwrites a list of documents with the new ids of those that stay.
func translate(list, ids []uint32) []uint32 {
	kept := list[:0]
	for _, id := range list {
		if ids[id] != rank.Removed {
			kept = append(kept, ids[id])
		}
	}
	return kept
}
