package query

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const aboutLeases = `find {text: "lease worker"}`

func rigOfFindings(t testing.TB, count, perKey int) *searchRig {
	return newSearchRig(t, machineOfFindings(t, count, perKey), "default")
}

// expect searches, and checks the way that the metrics count.
func (r *searchRig) expect(way, request string) {
	r.t.Helper()
	_, before := r.indexes.Usage()
	got, indexed := r.search(nil, r.request("%s", request))
	if _, after := r.indexes.Usage(); after[way] != before[way]+1 || indexed != (way == byIndex) || got.GetFind().GetSearched() == 0 {
		r.t.Fatalf("want %s, but the counts went from %v to %v: %v", way, before, after, got.Failure)
	}
}

func (r *searchRig) bytes() (bytes uint64) {
	r.indexes.mu.Lock()
	defer r.indexes.mu.Unlock()
	for _, s := range r.indexes.slots {
		bytes += uint64(s.bytes)
	}
	return bytes
}

// build returns when the index is complete.
func (r *searchRig) build() {
	r.whenReady(nil, r.request(aboutLeases), func(context.Context, *state.View) {})
	r.indexes.mu.Lock()
	slot := r.indexes.slots[slotName{board: r.board}]
	r.indexes.mu.Unlock()
	if build := slot.updating.Load(); build != nil {
		<-build.Done
	}
}

// leave lets other indexes take all but so much of the memory.
func (r *searchRig) leave(room uint64) {
	c := r.indexes
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bytes += c.freeMemory(r.machine.View()) - int(room)
	for _, s := range c.slots {
		c.bytes += s.bytes
	}
}

func TestABuildOutlastsItsCallerAndOthersScanMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := rigOfFindings(t, 4000, 10)
		r.expect(scanNarrow, `find {text: "lease" pattern: "findings/t7"}`)
		r.expect(scanUnindexed, `find {text: "lease" select {}}`)
		if r.bytes() > 0 {
			t.Error("a search that needs no index built one")
		}
		r.indexes.building <- struct{}{} // as by the build for another board
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		r.indexes.Search(gone, r.machine.View, nil, r.request(aboutLeases), func(context.Context, *state.View) {})
		r.expect(scanBuilding, aboutLeases)
		r.do(`append {key: "findings/t7" value: '"a lease during the build"'}`)
		<-r.indexes.building
		synctest.Wait()
		r.expect(byIndex, aboutLeases)
		r.expect(byIndex, `find {text: "lease" pattern: "findings/t1*"}`)
	})
}

func TestAnIndexGoesWhenMemoryIsShortOrItIsIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := rigOfFindings(t, 1800, 10)
		go r.indexes.Run(t.Context(), r.machine.View)
		leave := func(free uint64) {
			r.leave(free)
			time.Sleep(2 * time.Second)
		}
		r.expect(byIndex, aboutLeases)
		size := r.bytes()
		for _, free := range []uint64{0, size / 2} {
			leave(free)
			r.expect(scanMemory, aboutLeases)
			r.expect(scanMemory, aboutLeases)
			if r.bytes() > min(free, bytesPerIndex) {
				t.Errorf("with %d bytes free, the indexes keep %d", free, r.bytes())
			}
		}
		leave(20 * size)
		r.expect(byIndex, aboutLeases)
		if time.Sleep(indexIdle + time.Minute); r.bytes() > 0 {
			t.Errorf("an idle index keeps %d bytes", r.bytes())
		}
	})
}

func TestIndexesOfMembersAreFewAndYieldToOneInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, sized := rigOfFindings(t, 1800, 10), rigOfFindings(t, 1800, 10)
		sized.expect(byIndex, aboutLeases)
		for _, member := range []string{"a", "b", "c", "d"} {
			r.expect(byIndex, `find {text: "lease" member: "`+member+`"}`)
		}
		r.expect(scanMemory, `find {text: "lease" member: "e"}`)
		time.Sleep(indexIdle + time.Minute)
		r.expect(byIndex, `find {text: "lease" member: "e"}`)
		r.indexes.sizes.batch = 64 << 10
		r.leave(sized.bytes() + r.bytes()*3/4)
		time.Sleep(2 * indexYields)
		if r.build(); len(r.indexes.slots) > maxMemberIndexes {
			t.Error("no index had to yield")
		}
		r.expect(byIndex, aboutLeases)
	})
}

func TestAnIndexKeepsNeitherReplacedValuesNorOldViews(t *testing.T) {
	r := rigOfFindings(t, 10, 1)
	r.expect(byIndex, aboutLeases)
	size := r.bytes()
	for i := range 400 {
		r.do(`set {key: "plan" value: '"lease %d %d"' overwrite: true}`, i, i+1000)
		r.build()
	}
	if r.expect(byIndex, aboutLeases); r.bytes() > size*3/2 {
		t.Errorf("the index grew from %d to %d bytes", size, r.bytes())
	}
	old := weak.Make(r.machine.View())
	r.do(`append {key: "findings/t1" value: "1"}`)
	if liveHeap(); old.Value() != nil {
		t.Error("the View of the last search is still reachable")
	}
	runtime.KeepAlive(r)
}

func liveHeap() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

func TestTenTimesTheEntriesCostAtMostTenTimesTheMemory(t *testing.T) {
	rigOfFindings(t, 2000, 1).build() // what a process allocates only for its first search is no part of an index
	measure := func(count int) float64 {
		r := rigOfFindings(t, count, 1)
		before := liveHeap()
		r.build()
		size, counted := liveHeap()-before, float64(r.bytes())
		if t.Logf("%d entries take %.0f bytes and count as %.0f", count, size, counted); counted < size*0.9 || counted > size*1.5 {
			t.Error("the count is too far off")
		}
		return float64(r.bytes()) // which, unlike the heap, is the same in every run
	}
	if small, large := measure(2000), measure(20_000); large > 10*small {
		t.Errorf("%.0f bytes became %.0f", small, large)
	}
}

func TestConcurrentSearchesUseTheIndexAndSeeTheirOwnWrites(t *testing.T) {
	r := rigOfFindings(t, 100, 10)
	var writing sync.Mutex
	var searchers sync.WaitGroup
	for i := range 50 {
		searchers.Go(func() {
			for n := range uint64(4) {
				writing.Lock()
				r.do(`append {key: "findings/t1" value: '"%dzebra %d"'}`, i, n)
				writing.Unlock()
				if got, indexed := r.search(nil, r.request(`find {text: "%dzebra"}`, i)); !indexed || got.GetFind().GetTotal() != n+1 {
					t.Errorf("after %d writes, indexed is %t: %v", n+1, indexed, got)
				}
			}
		})
	}
	searchers.Wait()
}

// BenchmarkIndex appends an entry before each search of 100,000, so each has to catch up.
func BenchmarkIndex(b *testing.B) {
	const question = "what happens to the lease of a worker when the leader is killed?"
	for _, perKey := range []int{100, 1} {
		b.Run(fmt.Sprint(perKey, " a key"), func(b *testing.B) {
			r := rigOfFindings(b, 100_000, perKey)
			b.Run("build", func(b *testing.B) {
				for b.Loop() {
					r.indexes.mu.Lock()
					for _, s := range r.indexes.slots {
						r.indexes.drop(s)
					}
					r.indexes.mu.Unlock()
					r.build()
				}
				b.ReportMetric(float64(r.bytes())/100_000, "B/entry")
			})
			for _, c := range [][2]string{{"all", `find {text: %q}`}, {"pattern", `find {text: %q pattern: "findings/*"}`},
				{"narrow", `find {text: %q pattern: "findings/t77*"}`}, {"view", `view {about: %q}`}} {
				actor, request := &boardpb.Actor{Principal: "bob"}, r.request(c[1], question)
				b.Run(c[0]+" by scan", func(b *testing.B) {
					for b.Loop() {
						r.answer(b.Context(), r.machine.View(), actor, request)
					}
				})
				b.Run(c[0], func(b *testing.B) {
					for r.build(); b.Loop(); {
						r.do(`append {key: "findings/t1" value: '"lease %d"'}`, r.machine.Applied())
						r.indexes.Search(b.Context(), r.machine.View, actor, request, func(ctx context.Context, view *state.View) {
							if refused := r.answer(ctx, view, actor, request).Failure; refused != nil {
								b.Fatal(refused)
							}
						})
					}
				})
			}
		})
	}
}
