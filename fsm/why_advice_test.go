package fsm

import (
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/attempts"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
)

// whyText has the rows about a key as the golden scripts print them.
func (r *queueRig) whyText(key string) (text string) {
	rows, _ := board.Why(r.board(), key)
	for _, row := range rows {
		text += row.What + ": " + row.About + " [" + row.Command + "]\n"
	}
	return text
}

func (r *queueRig) wantWhy(key, has, lacks string) {
	r.t.Helper()
	if text := r.whyText(key); !strings.Contains(text, has) || strings.Contains(text, lacks) {
		r.t.Errorf("want %q and no %q in:\n%s", has, lacks, text)
	}
}

func TestWhyAsksForAWorkerAndNotForMoreBudgetIfOutputIsKept(t *testing.T) {
	const raise = "--budget"
	r, a := spendsTheBudget(t)
	a.keepsOutput()
	r.wantWhy("claims/0", "needs only a worker on a, which has its output [raftboard work claims/0 -- CMD]", raise)
	r.wantWhy("claims/1", raise, "needs only a worker")
	r.must(`op queue_set {pattern: "claims/0*" paused: true}`)
	r.wantWhy("claims/0", "paused: ", "needs only a worker")
}

func TestWhyNamesExpiryAsACauseOfWhatIsGone(t *testing.T) {
	r := queueOfItems(t, 1)
	r.must(`op board_set {name: "default" settings {namespaces {pattern: "claims/**" mode: MODE_LEASED}
		namespaces {pattern: "results/*/**" mode: MODE_OWNED keep_ms: 1000}}}`)
	generation := r.gets("claims/0").Generation
	result := "results/" + r.board().Lease("claims/0").Owner + "/0"
	r.must(`op complete {key: "claims/0" generation: %d result: "1" results_key: %q}`, generation, result)
	r.wantWhy("claims/0", "done: ", "keep_ms")
	r.now += 5000
	r.apply(tickCommand())
	r.wantWhy(result, "expired by keep_ms", "written: version")
	r.wantWhy("claims/0", "result: the board no longer has "+result+"@1, which has expired by keep_ms or was deleted", "input: ")
	r.must(`op enqueue {items {key: "claims/sum" value: "1" needs: "claims/0"}}`)
	r.wantWhy("claims/sum", "keep_ms", "result: ")
}

func TestAReleaseKeepsItsNumberIfTheCountOfAttemptsShowsThatItCounted(t *testing.T) {
	r := queueOfItems(t, 1)
	for _, options := range []string{"", "refund: true", ""} {
		r.must(`op release {key: "claims/0" generation: %d %s}`, r.gets("claims/0").Generation, options)
	}
	var numbers []uint32
	l := r.board().Lease("claims/0")
	for _, p := range l.Previous {
		numbers = append(numbers, attempts.Derived(r.board(), l, p).Number)
	}
	if !slices.Equal(numbers, []uint32{2, 0, 1}) {
		t.Errorf("the attempts have the numbers %v", numbers)
	}
}

func TestTheRefusalOfATinyBudgetNamesItsBytes(t *testing.T) {
	c := &boardpb.Command{Actor: everyRole(), Op: &boardpb.Command_ClusterSet{ClusterSet: &boardpb.ClusterSet{MemoryBudgetBytes: new(uint64(512))}}}
	if got := Check(c); !strings.Contains(got.GetMessage(), "512 bytes; give 1.0 MiB to") {
		t.Errorf("got %v", got)
	}
}
