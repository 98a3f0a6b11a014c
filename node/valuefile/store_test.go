package valuefile

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"raftboard/fsm/values"
	"raftboard/internal/platform"
	"raftboard/internal/testing/needs"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newStore(t *testing.T) (*Store, string) {
	path := filepath.Join(t.TempDir(), "values")
	s, err := Open(path)
	check(t, err)
	t.Cleanup(func() { _ = s.Close() })
	return s, path
}

func allocated(t *testing.T, path string) int64 {
	info, err := os.Stat(path)
	check(t, err)
	return int64(platform.AllocatedBytes(info))
}

// valueOf has between 1 and 17 KB.
func valueOf(n int) []byte {
	dice := rand.NewChaCha8([32]byte{byte(n), byte(n >> 8), byte(n >> 16)})
	value := make([]byte, 1025+dice.Uint64()%16_000)
	_, _ = dice.Read(value)
	return value
}

func fill(s *Store, from, count int) map[int]*values.Ref {
	refs := map[int]*values.Ref{}
	for n := from; n < from+count; n++ {
		refs[n] = s.Put(valueOf(n))
	}
	return refs
}

func wantValues(t *testing.T, refs map[int]*values.Ref) {
	for n, ref := range refs {
		if !bytes.Equal(ref.Bytes(), valueOf(n)) {
			t.Errorf("value %d has changed", n)
		}
	}
}

// awaitFreed collects garbage until only these values are left.
func awaitFreed(t *testing.T, s *Store, left map[int]*values.Ref) (live int64) {
	for _, ref := range left {
		live += int64(ref.Length)
	}
	for tries := 0; s.Used() != live; tries++ {
		if runtime.GC(); tries == 10_000 {
			t.Fatalf("%d bytes are used, and %d are reachable", s.Used(), live)
		}
	}
	return live
}

func read(ref *values.Ref) (err error) {
	defer values.Recover(&err)
	ref.Bytes()
	return nil
}

func TestValuesThatComeAndGoAtRandomKeepTheirBytesAndDoNotGrowTheFile(t *testing.T) {
	s, _ := newStore(t)
	const kept = 500
	refs, dice := fill(s, 0, kept), rand.New(rand.NewPCG(1, 1))
	for next := kept; next < 20*kept; {
		for n := range next {
			if dice.IntN(2) == 0 {
				delete(refs, n)
			}
		}
		awaitFreed(t, s, refs)
		var others sync.WaitGroup
		others.Go(func() { wantValues(t, refs) })
		others.Go(func() { _ = s.Trim() })
		added := fill(s, next, kept-len(refs))
		others.Wait()
		for n, ref := range added {
			refs[n] = ref
			next++
		}
	}
	if live := awaitFreed(t, s, refs); s.space.end > live*3/2 {
		t.Errorf("the file has %d bytes for %d", s.space.end, live)
	}
	wantValues(t, refs)
}

func TestTrimGivesBackTheEndOfTheFileAndItsGaps(t *testing.T) {
	s, path := newStore(t)
	fill(s, 0, 2000)
	awaitFreed(t, s, nil)
	if check(t, s.Trim()); allocated(t, path) > leastHole {
		t.Errorf("an empty file takes %d bytes", allocated(t, path))
	}
	needs.Linux(t, "other systems only reuse gaps")
	refs := fill(s, 0, 2000)
	for n := range refs {
		if n%200 != 199 {
			delete(refs, n)
		}
	}
	live := awaitFreed(t, s, refs)
	if check(t, s.Trim()); allocated(t, path) > 10*live {
		t.Errorf("the file takes %d bytes for %d", allocated(t, path), live)
	}
	wantValues(t, refs)
}

func TestADamagedFileFailsTheStoreOnceAndANewStoreWritesOverIt(t *testing.T) {
	for name, damage := range map[string]func(File) error{
		"a flipped bit": func(f File) error { _, err := f.WriteAt([]byte{valueOf(0)[7] ^ 4}, 7); return err },
		"cut off":       func(f File) error { return f.Truncate(100) },
	} {
		t.Run(name, func(t *testing.T) {
			s, path := newStore(t)
			told := 0
			s.Failed = func(error) { told++ }
			refs := fill(s, 0, 200)
			check(t, damage(s.file))
			for range 2 {
				if err := read(refs[0]); err == nil || !errors.Is(err, s.Err()) || told != 1 {
					t.Errorf("the read returned %v, the store says %v, and Failed ran %d times", err, s.Err(), told)
				}
			}
			again, err := Open(path)
			check(t, err)
			wantValues(t, fill(again, 200, 200))
			check(t, again.Close())
		})
	}
}

func TestAStoreOutlivesTheRemovalOfItsFile(t *testing.T) {
	needs.Unix(t, "Windows does not remove an open file")
	s, path := newStore(t)
	before := fill(s, 0, 200)
	check(t, os.Remove(path))
	wantValues(t, fill(s, 200, 200))
	wantValues(t, before)
}
