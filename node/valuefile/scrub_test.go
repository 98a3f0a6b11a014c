package valuefile

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"os"
	"regexp"
	"runtime"
	"slices"
	"sync"
	"testing"

	"raftboard/fsm/values"
)

// marked is a value that has its number all over it. Every hundredth is longer than a step of a scrub.
func marked(n int) []byte {
	length := 1025 + n*7919%3000
	if n%100 == 50 {
		length += scrubStepBytes
	}
	word := fmt.Sprintf("<mark%d>", n)
	return bytes.Repeat([]byte(word), length/len(word)+1)[:length]
}

// putMarked returns values that only the test frees, with release.
func putMarked(t *testing.T, s *Store, from, count int) map[int]*values.Ref {
	refs := map[int]*values.Ref{}
	for n := from; n < from+count; n++ {
		value := marked(n)
		place, err := s.write(value)
		if err != nil {
			t.Error(err)
		}
		refs[n] = &values.Ref{Store: s, Offset: place.offset, Length: uint32(len(value)), Checksum: values.Checksum(value)}
	}
	return refs
}

func release(s *Store, ref *values.Ref) { s.free(extent{ref.Offset, int64(ref.Length)}) }

func wantReadable(t *testing.T, refs map[int]*values.Ref) {
	for n, ref := range refs {
		if !bytes.Equal(ref.Bytes(), marked(n)) {
			t.Errorf("value %d has changed", n)
		}
	}
}

func wantInFile(t *testing.T, path string, refs ...map[int]*values.Ref) {
	t.Helper()
	content, err := os.ReadFile(path)
	check(t, err)
	got, want := map[string]bool{}, map[string]bool{}
	word := regexp.MustCompile(`^<mark\d+>`)
	for at := 0; at < len(content); at += 500 { // each value is longer than two such strides
		if i := bytes.Index(content[at:min(at+40, len(content))], []byte("<mark")); i >= 0 {
			got[string(word.Find(content[at+i:]))] = true
		}
	}
	delete(got, "")
	for _, some := range refs {
		for n := range some {
			want[fmt.Sprintf("<mark%d>", n)] = true
		}
	}
	if !maps.Equal(got, want) {
		t.Fatalf("the file has\n%v, want\n%v", slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)))
	}
}

func beginKeeping(t *testing.T, s *Store, live map[int]*values.Ref) *Scrub {
	scrub, err := s.BeginScrub()
	check(t, err)
	for _, ref := range live {
		scrub.Keep(ref)
	}
	return scrub
}

func finish(t *testing.T, scrub *Scrub) {
	defer scrub.End()
	if isComplete, err := scrub.Overwrite(t.Context(), math.MaxInt64); !isComplete || err != nil {
		t.Fatal(isComplete, err)
	}
}

// thirds leaves a third of the values live, frees a third, and removes a third without freeing it. They share their blocks.
func thirds(t *testing.T, s *Store, count int) (live, held map[int]*values.Ref) {
	live, held = putMarked(t, s, 0, count), map[int]*values.Ref{}
	for n, ref := range live {
		switch n % 3 {
		case 0:
			continue
		case 1:
			held[n] = ref
		case 2:
			release(s, ref)
		}
		delete(live, n)
	}
	return live, held
}

func TestAScrubLeavesOnlyLiveValuesInTheFileAndOldReadersGoOn(t *testing.T) {
	s, path := newStore(t)
	live, held := thirds(t, s, 300) // the last ones are still in the buffer
	for range 2 {
		finish(t, beginKeeping(t, s, live))
		wantInFile(t, path, live)
		wantReadable(t, live)
		wantReadable(t, held)
	}
	for _, ref := range held {
		release(s, ref)
	}
	if s.hasEncrypted.Load() {
		t.Error("a key outlives its value")
	}
	later := putMarked(t, s, 1000, 200)
	finish(t, beginKeeping(t, s, later))
	wantReadable(t, later)
	wantInFile(t, path, later)
}

func TestAScrubRemovesWhatAnEarlierProcessHasLeft(t *testing.T) {
	first, path := newStore(t)
	old := putMarked(t, first, 0, 100)
	finish(t, beginKeeping(t, first, old))
	wantInFile(t, path, old)
	check(t, first.Close())
	s, err := Open(path)
	check(t, err)
	defer func() { check(t, s.Close()) }()
	scrub := beginKeeping(t, s, nil)
	meanwhile := putMarked(t, s, 1000, 10) // these stay in the buffer, over the old bytes
	finish(t, scrub)
	wantInFile(t, path, meanwhile)
}

func TestAScrubCanStopBeforeItEncryptsMuch(t *testing.T) {
	s, path := newStore(t)
	removed := putMarked(t, s, 0, 300)
	scrub := beginKeeping(t, s, nil)
	if isComplete, err := scrub.Overwrite(t.Context(), 1); isComplete || err != nil || s.encrypted.length != scrubStepBytes {
		t.Fatal(isComplete, err, s.encrypted.length)
	}
	wantReadable(t, removed) // one of them is half encrypted
	for _, ref := range removed {
		release(s, ref)
	}
	finish(t, scrub)
	wantInFile(t, path)
}

func TestWritesReadsAndTrimsGoOnDuringAScrub(t *testing.T) {
	s, path := newStore(t)
	live, held := thirds(t, s, 900)
	scrub := beginKeeping(t, s, live)
	var written map[int]*values.Ref
	var others sync.WaitGroup
	others.Go(func() { written = putMarked(t, s, 1000, 600) })
	others.Go(func() {
		for range 5 {
			wantReadable(t, held)
			runtime.Gosched()
		}
	})
	others.Go(func() { _ = s.TrimShortGaps() })
	finish(t, scrub)
	others.Wait()
	check(t, s.makeDurable())
	wantInFile(t, path, live, written)
	wantReadable(t, live)
	wantReadable(t, held)
	wantReadable(t, written)
}
