package fsm

import (
	"fmt"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// laneRig applies commands to a state machine at feature level 2.
type laneRig struct {
	t   *testing.T
	m   *machine
	now int64
}

func newLaneRig(t *testing.T) *laneRig {
	r := &laneRig{t: t, m: machineOf(New(Options{}))}
	r.apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: state.Level2}}}, 0)
	return r
}

func (r *laneRig) apply(c *boardpb.Command, want boardpb.Code) *boardpb.Result {
	res, err := r.m.step(&boardpb.Stamp{TMs: r.now}, c)
	if err != nil || res.Code != want {
		r.t.Fatalf("%v: got %v, %v; want %v", c, res, err, want)
	}
	return res
}

func (r *laneRig) append(who, key string, want boardpb.Code) *boardpb.Result {
	return r.apply(&boardpb.Command{Board: "default", Actor: worker(who), IdempotencyKey: key,
		Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: "facts/a", Value: []byte("1")}}}, want)
}

func numberedLane(n int) string { return fmt.Sprintf("lane:%024x:", n) }

func TestAbandonedLanesAreBoundedAndLapse(t *testing.T) {
	r := newLaneRig(t)
	const limit = 2 * state.IdemPerPrincipal
	for i := range limit {
		r.append("w1", numberedLane(i)+"000000000001", 0)
	}
	r.append("w1", numberedLane(0)+"000000000002", 0)
	r.append("w1", numberedLane(limit)+"000000000001", boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS)
	r.now += r.append("w1", "chosen", boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS).RetryAfterMs
	r.append("w1", "chosen", 0)
	r.append("w1", numberedLane(limit)+"000000000001", 0)
}
