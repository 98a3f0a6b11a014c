package fsm

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/values"
	"raftboard/node/valuefile"
	"raftboard/node/valuefile/memfile"
)

// restartWith goes on from a snapshot, which passes through no buffer.
func (r *rig) restartWith(store values.Store) {
	r.t.Helper()
	file, err := os.Create(filepath.Join(r.t.TempDir(), "snapshot"))
	if err != nil {
		r.t.Fatal(err)
	}
	written := writeView(file, r.fsm.View())
	_, rewound := file.Seek(0, io.SeekStart)
	r.fsm.Close()
	r.fsm = New(Options{Values: store})
	if err := cmp.Or(written, rewound, r.fsm.Restore(file)); err != nil {
		r.t.Fatal(err)
	}
}

func boardOfLargeValues(t *testing.T, store values.Store, count int) *rig {
	r := newRig(t)
	r.restartWith(store)
	r.do(levelOf(MaxLevel))
	for i := range count {
		c := setPlan("default", i)
		c.GetSet().Value = fmt.Appendf(nil, `"%d %s"`, i, strings.Repeat("x", 20_000))
		if got := r.do(c); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Fatal(got)
		}
	}
	return r
}

func (r *rig) runLongOperation(c *boardpb.Command, between func(step int)) {
	r.t.Helper()
	c.Actor, c.IdempotencyKey = everyRole(), fmt.Sprint("long", r.index)
	r.do(c)
	for step := 0; machineOf(r.fsm).state.Job() != nil; step++ {
		between(step)
		r.do(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{FinishJob: r.fsm.View().PreparedJob()}}})
	}
	if got := r.do(c); got.Outcome != boardpb.Outcome_OUTCOME_OK {
		r.t.Fatal(got)
	}
}

func TestARestoreAndAForkKeepValuesOutOfMemoryAlsoAcrossARestart(t *testing.T) {
	store, err := valuefile.Temporary(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = store.Close() }()
	before := heap()
	r, restarts := boardOfLargeValues(t, store, 600), 0
	for _, c := range []*boardpb.Command{r.upload(), forkAs("copy", 0)} {
		r.runLongOperation(c, func(step int) {
			if step == 3 {
				r.restartWith(store)
				restarts++
			}
			if grown := heap() - before; grown > 6<<20 {
				t.Fatalf("at step %d of %T of 12 MB, the heap has grown by %d bytes", step, c.Op, grown)
			}
		})
	}
	if keys := r.fsm.View().Board("copy").Head().Keys; keys != 600 || restarts != 2 {
		t.Errorf("%d keys after %d restarts", keys, restarts)
	}
}

func TestARestoreReadsNoValuesBack(t *testing.T) {
	const count = 50
	file := new(memfile.File)
	r := boardOfLargeValues(t, file.Store(), count)
	restore := r.upload()
	before := file.Reads()
	r.runLongOperation(restore, func(int) {})
	if reads := file.Reads() - before; reads > count/5 { // those of the parts
		t.Errorf("the restore took %d reads", reads)
	}
}
