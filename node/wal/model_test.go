package wal_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"raftboard/node/wal"
	"raftboard/node/wal/waltest"
)

// smallSegment makes a few entries fill one.
const smallSegment = 4 << 10

// entries are what a log holds; the first one's index says where it begins.
type entries []*raft.Log

func (m entries) first() uint64 {
	if len(m) == 0 {
		return 0
	}
	return m[0].Index
}

func (m entries) last() uint64 {
	if len(m) == 0 {
		return 0
	}
	return m[len(m)-1].Index
}

// is compares a log with the entries it should hold.
func (m entries) is(l *wal.Log) error {
	first, err := l.FirstIndex()
	last, err2 := l.LastIndex()
	if err = errors.Join(err, err2); err != nil || first != m.first() || last != m.last() {
		return fmt.Errorf("it has entries %d to %d (%v), not %d to %d", first, last, err, m.first(), m.last())
	}
	var e raft.Log
	for _, i := range []uint64{0, m.first() - 1, m.last() + 1} {
		if err := l.GetLog(i, &e); !errors.Is(err, raft.ErrLogNotFound) {
			return fmt.Errorf("entry %d, which it has not, is answered with %v", i, err)
		}
	}
	for _, want := range m {
		if err := l.GetLog(want.Index, &e); err != nil {
			return err
		}
		if e.Index != want.Index || e.Term != want.Term || e.Type != want.Type || !bytes.Equal(e.Data, want.Data) ||
			!bytes.Equal(e.Extensions, want.Extensions) || !e.AppendedAt.Equal(want.AppendedAt) {
			return fmt.Errorf("entry %d is %+v, not %+v", want.Index, e, *want)
		}
	}
	return nil
}

// without answers what a cut leaves.
func (m entries) without(from, to uint64) entries {
	return slices.DeleteFunc(slices.Clone(m), func(e *raft.Log) bool { return e.Index >= from && e.Index <= to })
}

// step is one thing that is done to a log, in small numbers that mean something in any state.
type step struct {
	do    int
	n     int
	size  int
	fault int // the call after which the process is gone, or the disk fails; 0: none
	how   int
	seed  uint64
}

const (
	store = iota
	storeBehindGap
	cutBeginning
	cutEnd
	cutAll
	reopen
	rotate
	steps
)

func drawSteps(t *rapid.T) []step {
	number := func(name string, n int) int { return rapid.IntRange(0, n).Draw(t, name) }
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) step {
		s := step{do: rapid.SampledFrom([]int{store, store, store, store, storeBehindGap, cutBeginning, cutEnd, cutAll, reopen, rotate}).Draw(t, "do"),
			n: number("n", 12), size: rapid.SampledFrom([]int{0, 1, 8, 60, 500, 1100, 3000}).Draw(t, "size"), seed: rapid.Uint64().Draw(t, "seed")}
		if rapid.Bool().Draw(t, "fails") {
			s.fault, s.how = 1+number("call", 8), number("how", 3)
		}
		return s
	}), 1, 30).Draw(t, "steps")
}

// world is a log on a disk, and what it should hold.
type world struct {
	disk    *waltest.Disk
	process *waltest.Process
	log     *wal.Log
	holds   entries
	existed bool
	term    uint64
}

// close ends the log, of which a process that died leaves only a goroutine.
func (w *world) close() {
	if w.log != nil {
		w.log.Close()
	}
}

func (w *world) open() (err error) {
	w.close()
	w.log, err = wal.Open(w.process, wal.Options{Segment: smallSegment, Existing: w.existed})
	w.existed = w.existed || err == nil
	return err
}

func (w *world) batch(s step, at uint64) entries {
	w.term++
	dice := rand.New(rand.NewPCG(s.seed, 0))
	batch := make(entries, s.n+1)
	for i := range batch {
		e := &raft.Log{Index: at + uint64(i), Term: w.term/3 + 1, Type: raft.LogType(dice.IntN(6))}
		if dice.IntN(3) > 0 {
			e.AppendedAt = time.Unix(int64(dice.IntN(1e9)), 17)
		}
		if e.Data = make([]byte, s.size); dice.IntN(3) > 0 { // else zeros, which look like what was never written
			for i := range e.Data {
				e.Data[i] = byte(dice.IntN(256))
			}
		}
		if dice.IntN(4) == 0 {
			e.Extensions = []byte("more")
		}
		batch[i] = e
	}
	return batch
}

// take does a step and answers what the log may hold after it was cut short anywhere.
func (w *world) take(s step) (may []entries, err error) {
	m := w.holds
	may = []entries{m}
	cut := func(from, to uint64) error {
		may = append(may, m.without(from, to))
		return w.log.DeleteRange(from, to)
	}
	switch s.do {
	case store, storeBehindGap:
		at := m.last() + 1
		if s.do == storeBehindGap {
			at += uint64(s.n)
		}
		batch := w.batch(s, at)
		if at > m.last()+1 && len(m) > 0 {
			m = nil
		}
		for i := range len(batch) + 1 {
			may = append(may, append(slices.Clone(m), batch[:i]...))
		}
		err = w.log.StoreLogs(batch)
	case cutBeginning:
		err = cut(m.first(), m.first()+uint64(s.n))
	case cutEnd:
		err = cut(m.last()-min(m.last(), uint64(s.n)), m.last())
	case cutAll:
		err = cut(m.first(), m.last())
	case rotate:
		var through uint64
		if through, err = w.log.Rotate(m.last() + 1 - min(m.last(), uint64(s.n))); err == nil && s.seed%2 == 0 {
			err = errors.Join(cut(0, through), w.log.AwaitRemoved())
		}
	}
	return may, err
}

// play does a step. When it was cut short the log is opened again, and holds one of the things
// it may: everything acknowledged, and nothing that was cut off.
func (w *world) play(s step) error {
	dice := rand.New(rand.NewPCG(s.seed, 1))
	fault := waltest.Fault{Call: s.fault, Dice: dice}
	if s.how == 0 {
		fault.Err = []error{syscall.EIO, syscall.ENOSPC}[dice.IntN(2)]
	}
	w.process.Arm(fault)
	may, err := []entries{w.holds}, error(nil)
	if s.do == reopen {
		err = w.open()
	} else {
		may, err = w.take(s)
	}
	synctest.Wait() // the next segment is there, so that the same step always makes the same calls
	_, struck := w.process.Calls()
	if err == nil {
		may = may[len(may)-1:] // it was acknowledged, whatever came after
		w.holds = may[0]
	}
	if !struck {
		return errors.Join(err, w.holds.is(w.log))
	}
	w.process.Kill()
	w.process = w.disk.Start()
	if s.how > 1 {
		w.disk.PowerLoss(dice)
	}
	if err := w.open(); err != nil {
		return fmt.Errorf("opened after it was cut short: %w", err)
	}
	synctest.Wait()
	var none error
	for _, m := range may {
		err := m.is(w.log)
		if w.holds = m; err == nil {
			return nil
		}
		none = errors.Join(none, err)
	}
	return fmt.Errorf("it was cut short, and the log holds nothing that it may: %w", none)
}

func live(script []step) error {
	disk := waltest.New()
	w := &world{disk: disk, process: disk.Start()}
	if err := w.open(); err != nil {
		return err
	}
	synctest.Wait()
	for i, s := range script {
		if err := w.play(s); err != nil {
			w.close()
			return fmt.Errorf("step %d: %w", i, err)
		}
	}
	return w.log.Close()
}

func TestWhateverHappensTheLogHoldsWhatItShould(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		script := drawSteps(rt)
		var err error
		synctest.Test(t, func(*testing.T) { err = live(script) })
		if err != nil {
			rt.Fatal(err)
		}
	})
}
