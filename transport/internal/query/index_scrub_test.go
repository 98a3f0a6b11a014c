package query

import (
	"bytes"
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"raftboard/fsm/state"
	"raftboard/node/valuefile/memfile"
	"raftboard/transport/internal/rank"
)

// A watchedFile is an index file that tells whether it is still open.
type watchedFile struct {
	memfile.File
	isClosed atomic.Bool
}

func (f *watchedFile) Close() error {
	f.isClosed.Store(true)
	return nil
}

// watchFiles returns a function that searches the bytes of the open index files.
func (r *diskRig) watchFiles() (holds func(word string) bool) {
	var files []*watchedFile
	r.indexes.host.Create = func() (rank.File, error) {
		files = append(files, new(watchedFile))
		return files[len(files)-1], nil
	}
	return func(word string) bool {
		return slices.ContainsFunc(files, func(f *watchedFile) bool { return !f.isClosed.Load() && bytes.Contains(f.Bytes(), []byte(word)) })
	}
}

func (r *diskRig) scrub() { r.must(r.indexes.Scrub(r.t.Context(), r.machine.View)) }

// The words begin with different letters, because a file leaves out what a word shares with the one before it.
func TestAScrubTakesErasedWordsOutOfAnIndexThatStays(t *testing.T) {
	onDisk(t, func(t *testing.T, r *diskRig) {
		holds := r.watchFiles()
		r.ok(r.do(`append {key: "findings/whole" value: '"1qwhole"'}`))
		r.ok(r.do(`append {key: "findings/again" value: '"2qagain"'}`))
		for _, word := range []string{"3qfirst", "4qmiddle", "5qlast"} {
			r.ok(r.do(`append {key: "findings/list" value: '"%s"'}`, word))
		}
		r.build()
		erased := []string{"qwhole", "qagain", "qmiddle"}
		if i := slices.IndexFunc(erased, func(word string) bool { return !holds(word) }); i >= 0 {
			t.Fatalf("%s is in no file before the erasure", erased[i])
		}
		r.ok(r.do(`erase {targets: ["findings/whole", "findings/again", "findings/list@2"]}`))
		r.ok(r.do(`append {key: "findings/again" value: '"6qnew"'}`))
		r.expect(byIndex, `find {text: "1qwhole 2qagain 4qmiddle 5qlast 6qnew"}`)
		r.expectReads(0, "a scrub", r.scrub)
		if i := slices.IndexFunc(erased, holds); i >= 0 || !holds("qfirst") || !holds("qlast") {
			t.Errorf("the files still have erased word %d, or have lost others", i)
		}
		r.expect(byIndex, `find {text: "1qwhole 2qagain 4qmiddle 5qlast 6qnew"}`)
	})
}

func TestAScrubWaitsForASearchThatHoldsADroppedIndex(t *testing.T) {
	onDisk(t, func(t *testing.T, r *diskRig) {
		holds := r.watchFiles()
		r.ok(r.do(`append {key: "findings/a" value: '"1qgone"'}`))
		r.build()
		end := make(chan struct{})
		go r.whenReady(nil, r.request(aboutLeases), func(context.Context, *state.View) { <-end })
		synctest.Wait()
		r.ok(r.manage(`board_delete {name: "default"}`))
		if !holds("qgone") {
			t.Fatal("the search holds no file")
		}
		r.indexes.tidy(r.machine.View)
		close(end)
		if r.scrub(); holds("qgone") {
			t.Error("the scrub has ended before the file was closed")
		}
	})
}
