//go:build long

package node

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// Each picture of the directory is what a kill at that moment leaves.
func TestALogIsConvertedAndAKillAtAnyMomentLeavesOneThatIsWhole(t *testing.T) {
	for from, to := range map[string]string{BoltLog: WALLog, WALLog: BoltLog} {
		d, s := openLogOf(t, from)
		var log []*raft.Log
		for i := range uint64(2 * convertEntries) {
			log = append(log, &raft.Log{Index: i + 7, Term: 2, Data: fmt.Appendf(nil, "entry %d", i), AppendedAt: time.Unix(int64(i), 9)})
		}
		if err := errors.Join(s.Log.StoreLogs(log), s.Close()); err != nil {
			t.Fatal(err)
		}
		var pictures []string
		entries, err := d.convertLog(to, func() {
			picture := filepath.Join(t.TempDir(), "killed")
			if err := os.CopyFS(picture, os.DirFS(d.Path())); err != nil {
				t.Fatal(err)
			}
			pictures = append(pictures, picture)
		})
		if err != nil || entries != uint64(len(log)) || len(pictures) < 5 {
			t.Fatalf("%d entries, %d moments, %v", entries, len(pictures), err)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		kinds := map[string]int{}
		for i, path := range append(pictures, d.Path()) {
			kinds[holds(t, path, log)]++
			if n, err := ConvertLog(path, to); err != nil {
				t.Errorf("moment %d: %d entries, %v", i, n, err)
			}
			if kind := holds(t, path, log); kind != to {
				t.Errorf("moment %d: converted once more it is %s", i, kind)
			}
			if _, err := os.Stat(filepath.Join(path, raftDirName, logFileName(from))); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("moment %d: the old log is still there: %v", i, err)
			}
		}
		if kinds[from] < 3 || kinds[to] < 2 {
			t.Errorf("from %s to %s the moments had %v", from, to, kinds)
		}
	}
}

// A bit is flipped in the first bytes of some page, its header and the begin of its table. The
// start is refused, or bbolt can open it; no panic gets out, on whatever goroutine.
func TestAFlippedBitInAPageOfARaftFileIsNoPanic(t *testing.T) {
	d, inUse := usedDir(t)
	path := filepath.Join(d.path, raftDirName, boltLogFile)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var opened, refusals int
	dice := rand.New(rand.NewPCG(1, 2))
	page := int64(os.Getpagesize())
	for range 400 {
		raw := bytes.Clone(whole)
		bit := dice.Int64N(inUse[boltLogFile]/page)*page*8 + dice.Int64N(8*48)
		raw[bit/8] ^= 1 << (bit % 8)
		if err := os.WriteFile(path, raw, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := checkBolt(path, true); err != nil {
			refusals++
			if !errors.Is(err, errDamaged) {
				t.Errorf("bit %d: answered %v", bit, err)
			}
			continue
		}
		if opened++; opened > 10 { // each syncs a few times
			continue
		}
		if s, err := OpenStores(d, nil); err == nil {
			_ = s.Close()
		} else if dir := (*DirError)(nil); !errors.As(err, &dir) || !strings.Contains(dir.What, boltLogFile) {
			t.Errorf("bit %d: answered %v", bit, err)
		}
	}
	if opened == 0 || refusals < 5 {
		t.Errorf("%d passed and %d refused: the test shows nothing", opened, refusals)
	}
}
