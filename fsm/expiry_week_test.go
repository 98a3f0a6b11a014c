package fsm

import (
	"bytes"
	"fmt"
	"testing"

	boardpb "raftboard/fsm/pb"
)

// Everything is new in each round: the customer, the keys, the items and their patterns. The feed has limits of its own, which
// are lowered so that a day reaches them.
func TestAWeekOfWritesWithExpiryLevelsOff(t *testing.T) {
	const roundMs, roundsPerDay = 20 * minuteMs, 72
	r := newExpiryRig(t, "jobs/** leased expire:24h ; results/*/** owned expire:24h ; notes/** append unique expire:24h ; "+
		"plans/** shared expire:12h changes=2000 notes=100")
	type size struct {
		records                map[string]int
		memory, snapshot, heap int
	}
	var days []size
	for round := range 7 * roundsPerDay {
		r.roundOfWork(fmt.Sprintf("c%06d", round))
		r.idle(roundMs)
		if (round+1)%roundsPerDay == 0 {
			days = append(days, size{recordsByTable(t, r.board()), int(r.fsm.View().MemoryUsed()), r.snapshotBytes(), int(heap())})
			t.Logf("day %d: %+v", len(days), days[len(days)-1])
		}
	}
	third, last := days[2], days[6]
	for table, n := range last.records {
		if n > third.records[table]+2 {
			t.Errorf("the table %s has grown from %d records on day 3 to %d on day 7", table, third.records[table], n)
		}
	}
	const slackPercent = 101 // numbers get longer
	if 100*last.memory > slackPercent*third.memory || 100*last.snapshot > slackPercent*third.snapshot {
		t.Errorf("the state has grown from %+v on day 3 to %+v on day 7", third, last)
	}
	if grown := last.heap - third.heap; grown > third.memory/5 { // it swings, because the feed is freed in blocks
		t.Errorf("the heap has grown by %d bytes from day 3 to day 7", grown)
	}
}

func (r expiryRig) snapshotBytes() int {
	var snapshot bytes.Buffer
	if err := writeView(&snapshot, r.fsm.View()); err != nil {
		r.t.Fatal(err)
	}
	return snapshot.Len()
}

// roundOfWork writes all kinds of record for one customer.
func (r expiryRig) roundOfWork(customer string) {
	r.t.Helper()
	notes, jobs, plans := "notes/"+customer, "jobs/"+customer, "plans/"+customer
	r.must(`append notes/all "%s" unique=1`, customer)
	note := r.must("append %s/found text(300) cites=notes/all key=%s", notes, customer)
	r.must("append %s/derived 1 cites=%s", notes, note.Key)
	r.must("invalidate %s reason=wrong", note.Key)
	read := &boardpb.Receipt{Ref: "kv:" + note.Key, Principal: "w2", Author: "w1", Count: 1, LowestVersion: note.Version, HighestVersion: note.Version}
	r.apply(&boardpb.Command{Board: "default", Actor: systemActor(), Op: &boardpb.Command_Receipts{Receipts: &boardpb.Receipts{Receipts: []*boardpb.Receipt{read}}}})

	plan := r.must("set %s/plan 1", plans)
	r.must("set %s/plan 2 if=%d", plans, plan.Version)
	r.run("set %s/plan 3 if=%d", plans, plan.Version) // a conflict
	r.must("delete %s/scratch if=%d", plans, r.must("set %s/scratch 1", plans).Version)

	r.must(`op enqueue {items {key: "%[1]s/parent" value: "1"} items {key: "%[1]s/dropped" value: "1"} items {key: "%[1]s/deleted" value: "1"} `+
		`items {key: "%[1]s/next" value: "1" needs: "%[1]s/parent"} items {key: "%[1]s/sum" value: "1" after: "%[1]s/part-*"}}`, jobs)
	r.must(`op cancel_items {items {pattern: "%s/dropped"}}`, jobs)
	r.must("delete %s/deleted", jobs)
	r.must("release %s/unposted gen=%d", jobs, r.must("claim %s/unposted", jobs).Generation)
	parent := r.must("claim %s/parent", jobs)
	r.must(`op enqueue {items {key: "%s/part-1" value: "1"} children: true fence {key: %q generation: %d}}`, jobs, parent.Key, parent.Generation)
	r.run(`op wait_for {key: %q generation: %d name: "parts" items: "%s/part-*"}`, parent.Key, parent.Generation, jobs)
	r.must("fail %s/part-1 gen=%d reason=busy", jobs, r.must("claim %s/part-1", jobs).Generation)
	for _, name := range []string{"part-1", "parent", "next", "sum"} {
		job := r.must("claim %s/%s", jobs, name)
		r.must(`op store_steps {key: %q generation: %d steps {name: "plan" value: "1"}}`, job.Key, job.Generation)
		r.must(`op report {attempts {key: %q generation: %d output {data: "a line"} counts {name: "tokens" value: 10}}}`, job.Key, job.Generation)
		r.must("append results/w1/%s/%s-draft 1 for=%s:%d", customer, name, job.Key, job.Generation)
		r.must("complete %s gen=%d result=text(2000) to=results/w1/%s/%s cites=%s/derived", job.Key, job.Generation, customer, name, notes)
	}
}
