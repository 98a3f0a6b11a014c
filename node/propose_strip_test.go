package node_test

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/prototext"

	boardpb "raftboard/fsm/pb"
	"raftboard/node/nodetest"
)

// jobs is a cluster in which one loop holds the items claims/a and claims/b.
type jobs struct {
	*nodetest.Cluster
	t    *testing.T
	loop string
}

func startJobs(t *testing.T) *jobs {
	j := &jobs{Cluster: nodetest.Start(t, nodetest.Options{}), t: t}
	j.loop = mustPropose(t, j.WaitLeader().Node, j.command(`loop_open {ttl_ms: 3600000}`)).Loop
	for _, key := range []string{"claims/a", "claims/b"} {
		mustPropose(t, j.Leader().Node, j.command(`set {key: %q value: "1"}`, key))
		mustPropose(t, j.Leader().Node, j.command(`claim {key: %q duration_ms: 3600000}`, key))
	}
	return j
}

func (j *jobs) command(format string, args ...any) *boardpb.Command {
	c := new(boardpb.Command)
	if err := prototext.Unmarshal(fmt.Appendf(nil, format, args...), c); err != nil {
		j.t.Fatal(err)
	}
	c.Board, c.Loop = "default", j.loop
	c.Actor = &boardpb.Actor{Principal: "op", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR, boardpb.Role_ROLE_WORKER}}
	return c
}

// newestWith is the index of the newest entry in any node's log that has a marker, or 0.
func (j *jobs) newestWith(marker string) (newest uint64) {
	for _, m := range j.Members {
		stores := m.Disk.Stores()
		first, _ := stores.Log.FirstIndex()
		last, _ := stores.Log.LastIndex()
		for index := first; index <= last; index++ {
			var entry raft.Log
			if stores.Log.GetLog(index, &entry) == nil && bytes.Contains(entry.Data, []byte(marker)) {
				newest = max(newest, index)
			}
		}
		if err := stores.Close(); err != nil {
			j.t.Fatal(err)
		}
	}
	return newest
}

func TestTheLateResultOfACancelledJobReachesNoLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		j := startJobs(t)
		mustPropose(t, j.Leader().Node, j.command(`cancel_items {items {keys: "claims/a"}}`))
		old := j.Leader().Index
		j.Isolate(old) // the next leader must know it too
		leader := j.WaitLeader(old).Node
		j.Heal()
		got := mustPropose(t, leader, j.command(`work_batch {steps {complete {key: "claims/a" generation: 1 result: "\"late-marker\""}}
			steps {complete {key: "claims/b" generation: 1 result: "\"live-marker\""}}}`))
		if got.Results[0].Code != boardpb.Code_CODE_NO_LEASE || got.Results[1].Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Errorf("the batch is answered %v", got)
		}
		j.WaitSame()
		if late, live := j.newestWith("late-marker"), j.newestWith("live-marker"); late != 0 || live == 0 {
			t.Errorf("the late result is in entry %d, and the live one in entry %d", late, live)
		}
	})
}

// The result comes at each moment from before the erasure is proposed until after it is applied.
func TestNoLateResultGetsIntoTheLogBehindAnErasure(t *testing.T) {
	t.Parallel()
	for delay := time.Duration(0); delay < 7*time.Millisecond; delay += time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			j := startJobs(t)
			leader := j.Leader().Node
			send := func(c *boardpb.Command) *asked {
				a := &asked{woken: make(chan struct{}, 1)}
				if _, r, err := leader.Enqueue(c, time.Now().Add(time.Second), a); r != nil || err != nil {
					t.Fatal(r, err)
				}
				leader.Kick()
				return a
			}
			erasure := send(j.command(`erase {targets: "claims/a"}`))
			time.Sleep(delay)
			late := send(j.command(`complete {key: "claims/a" generation: 1 result: "\"late-marker\""}
				with_report {attempts {key: "claims/a" generation: 1 output {data: "late-marker"}}}`))
			<-erasure.woken
			<-late.woken
			point := erasure.result.GetVersion()
			if point == 0 || late.result.GetCode() != boardpb.Code_CODE_STALE_LEASE {
				t.Fatalf("the erasure is answered %v, and the result %v", erasure.result, late.result)
			}
			if at := j.newestWith("late-marker"); at > point {
				t.Errorf("%v after the erasure, the result gets into entry %d, behind the scrub point %d", delay, at, point)
			}
		})
	}
}
