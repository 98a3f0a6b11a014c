package query

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/platform"
	"raftboard/node/valuefile"
	wirepb "raftboard/transport/pb"
)

// constant: a flag.
var searchBudget = flag.Int("search-budget", 16, "the memory budget that BenchmarkFullBoard fills, in MiB")

// prose has words by Zipf's law from a vocabulary of 200,000, and a new id in place of one word in 200.
type prose struct {
	random *rand.Rand
	ranks  *rand.Zipf
}

func appendWord(text []byte, rank uint64) []byte {
	const consonants, vowels = "bcdfghklmnprstvw", "aeio"
	if rank == 10 {
		return append(text, "lease "...)
	}
	for n := rank/4 + 1; n > 0; n /= 64 {
		text = append(text, consonants[n%16], vowels[n/16%4])
	}
	return append(text, [...]string{"nt ", "nts ", "rk ", "lling "}[rank%4]...)
}

func (p prose) value(bytes int) []byte {
	text := append(make([]byte, 0, bytes+32), '"')
	for len(text) < bytes {
		if p.random.IntN(200) == 0 {
			text = fmt.Appendf(text, "%016x ", p.random.Uint64())
		} else {
			text = appendWord(text, p.ranks.Uint64())
		}
	}
	return append(text, '"')
}

// A jobsRig fills a board with prose.
type jobsRig struct {
	*searchRig
	prose prose
	loop  string
	seq   uint64
	count int
}

func newJobsRig(t testing.TB, options fsm.Options) *jobsRig {
	random := rand.New(rand.NewPCG(1, 0))
	r := &jobsRig{searchRig: newSearchRig(t, fsm.New(options), "default"), prose: prose{random, rand.NewZipf(random, 1.1, 2.7, 200_000)}}
	r.ok(r.apply(&boardpb.Command{Actor: board.SystemActor(), Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: fsm.MaxLevel}}}))
	r.loop = r.do(`loop_open {}`).Loop
	return r
}

func (r *jobsRig) ok(result *boardpb.Result) {
	if r.t.Helper(); result.GetCode() != 0 {
		r.t.Fatal(result)
	}
}

func (r *jobsRig) changeSettings() {
	b := r.machine.View().Board(r.board)
	settings := proto.CloneOf(b.Settings())
	settings.MaxChanges = 1000
	r.ok(r.apply(&boardpb.Command{Op: &boardpb.Command_BoardSet{BoardSet: &boardpb.BoardSet{Name: r.board, Settings: settings,
		IfSettingsVersion: b.Head().SettingsVersion}}}))
}

func (r *jobsRig) finishJob(inputBytes, resultBytes int) *boardpb.Result {
	key := fmt.Sprintf("claims/job-%07d", r.count)
	posted := r.apply(&boardpb.Command{Board: r.board, Op: &boardpb.Command_Set{Set: &boardpb.Set{Key: key, Value: r.prose.value(inputBytes)}}})
	if posted.Code != 0 {
		return posted
	}
	r.count, r.seq = r.count+1, r.seq+2
	r.ok(r.do(`loop: %q seq: %d floor: %d claim {key: %q}`, r.loop, r.seq-1, r.seq-2, key))
	done := &boardpb.Complete{Key: key, Generation: r.machine.View().Board(r.board).Lease(key).GetGeneration(), Result: r.prose.value(resultBytes)}
	return r.apply(&boardpb.Command{Board: r.board, Loop: r.loop, Seq: r.seq, Op: &boardpb.Command_Complete{Complete: done}})
}

func (r *jobsRig) addFinding(bytes, perKey int) *boardpb.Result {
	r.count++
	finding := &boardpb.Append{Key: fmt.Sprint("findings/", r.count/perKey), Value: r.prose.value(bytes)}
	return r.apply(&boardpb.Command{Board: r.board, Op: &boardpb.Command_Append{Append: finding}})
}

func reader() *boardpb.Actor {
	return &boardpb.Actor{Principal: "bob", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}}
}

// ask answers a search as a node does.
func (r *jobsRig) ask(request *wirepb.ReadRequest) {
	r.whenReady(reader(), request, func(ctx context.Context, view *state.View) { r.ok(r.answer(ctx, view, reader(), request).Failure) })
}

// A filling is what a board is full of.
type filling struct {
	name string
	add  func(*jobsRig) *boardpb.Result
}

func fillings() []filling {
	return []filling{
		{"jobs", func(r *jobsRig) *boardpb.Result { return r.finishJob(8000, 4000) }},
		{"findings", func(r *jobsRig) *boardpb.Result { return r.addFinding(300, 100) }},
		{"tiny values", func(r *jobsRig) *boardpb.Result { return r.addFinding(10, 1000) }},
		{"tiny keys", func(r *jobsRig) *boardpb.Result { return r.addFinding(10, 1) }},
	}
}

// filled returns a board in real files that counts so many bytes, or that the budget has stopped.
func filled(t testing.TB, with filling, budget, bytes int) *jobsRig {
	store, err := valuefile.Temporary(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	r := newJobsRig(t, fsm.Options{Values: store})
	t.Cleanup(func() { r.must(store.Close()) })
	r.ok(r.apply(&boardpb.Command{Actor: board.SystemActor(), Op: &boardpb.Command_NodePut{NodePut: &boardpb.NodePut{
		Node: &boardpb.Node{Id: "n1", Name: "n1", RaftAddr: "n1:1", GrpcAddr: "n1:2", MemoryBytes: 1 << 30, VolumeBytes: 1 << 40, VolumeCopies: 4}}}}))
	r.ok(r.manage(`cluster_set {memory_budget_bytes: %d}`, budget))
	r.changeSettings()
	for r.machine.View().MemoryUsed() < uint64(bytes) {
		result := with.add(r)
		if result.Field == "memory_budget" {
			break
		}
		r.ok(result)
	}
	return r
}

func TestAFullBoardKeepsItsIndex(t *testing.T) {
	const budget = 2 << 20
	for _, with := range fillings() {
		r := filled(t, with, budget, budget)
		r.indexes.sizes.smallSegment = 4 << 10 // in proportion to the budget
		r.build()
		if r.expect(byIndex, aboutLeases); r.bytes() > uint64(400*r.count) {
			t.Errorf("the index of %d %s takes %d bytes", r.count, with.name, r.bytes())
		}
	}
}

func cpuOf(do func()) time.Duration {
	before := platform.CPUTime()
	do()
	return platform.CPUTime() - before
}

// BenchmarkFullBoard searches a half-full and a full board in turn, for five words from common to rare. All times are CPU.
func BenchmarkFullBoard(b *testing.B) {
	const questions = 20
	for _, with := range fillings() {
		b.Run(with.name, func(b *testing.B) {
			budget := *searchBudget << 20
			half, full := filled(b, with, budget, budget/2), filled(b, with, budget, budget)
			half.build()
			building := cpuOf(full.build)
			var requests []*wirepb.ReadRequest
			for n := range uint64(questions) {
				var text []byte
				for _, rank := range []uint64{20, 100, 500, 2500, 12500} {
					text = appendWord(text, rank+n)
				}
				requests = append(requests, full.request(`find {text: %q}`, text))
			}
			full.expect(byIndex, fmt.Sprintf(`find {text: %q}`, requests[0].GetFind().Text))
			scanning := cpuOf(func() { full.answer(b.Context(), full.machine.View(), nil, requests[0]) })
			runtime.GC()
			var spent [2]time.Duration
			for b.Loop() {
				for i, r := range []*jobsRig{half, full} {
					spent[i] += cpuOf(func() {
						for _, request := range requests {
							r.ask(request)
						}
					})
				}
			}
			for unit, value := range map[string]float64{
				"ns/op": 0, "items": float64(full.count), "full/half": float64(spent[1]) / float64(spent[0]),
				"search-ms": spent[1].Seconds() * 1000 / float64(questions*b.N), "scan-ms": scanning.Seconds() * 1000, "build-s": building.Seconds(),
				"memory-B/item": float64(full.bytes()) / float64(full.count), "disk-B/item": float64(full.indexes.DiskBytes()) / float64(full.count),
			} {
				b.ReportMetric(value, unit)
			}
		})
	}
}
