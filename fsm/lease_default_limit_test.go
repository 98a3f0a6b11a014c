package fsm

import (
	"testing"

	"raftboard/fsm/state"
)

const failingKey = "claims/job-0"

func (r stallRig) failUnder(claimOptions string, times int) {
	r.t.Helper()
	for range times {
		got := r.must(`op claim_next {pattern: "claims/job-*" %s}`, claimOptions)
		r.must("op fail {key: %q generation: %d}", got.Key, got.Generation)
	}
}

func TestTheThirdFailureParksAnItemThatHasNoLimit(t *testing.T) {
	r := newStallRig(t, 1)
	r.twin = r.restored()
	for range 2 {
		r.failUnder("", 2)
		for range 2 * state.MaxPrevious { // releases neither count nor make the board forget the failures
			r.attempt("release", "")
		}
		r.wantStatus(failingKey, "ready")
		r.failUnder("", 1)
		r.wantStatus(failingKey, "parked")
		r.must(`op retry_items {items {pattern: %q}}`, failingKey)
	}
	everyBoardReplays(t, r.fsm.View())
}

func TestAnExpiryCountsAsAFailure(t *testing.T) {
	r := newStallRig(t, 1)
	for range 3 {
		r.wantStatus(failingKey, "ready")
		r.must(`op claim {key: %q duration_ms: 10000}`, failingKey)
		r.pass(1)
	}
	r.wantStatus(failingKey, "parked")
}

func TestTheDefaultLimitYieldsToEveryOther(t *testing.T) {
	t.Run("claim", func(t *testing.T) {
		r := newStallRig(t, 1)
		r.failUnder("max_attempts: 5", 4)
		r.wantStatus(failingKey, "ready")
	})
	t.Run("namespace", func(t *testing.T) {
		r := newStallRig(t, 1)
		r.must(`op board_set {name: "default" settings {namespaces {pattern: "claims/**" mode: MODE_LEASED max_attempts: 5}}}`)
		r.failUnder("", 4)
		r.wantStatus(failingKey, "ready")
	})
	t.Run("retry_for", func(t *testing.T) {
		r := newStallRig(t, 1)
		r.loop = r.must(`op loop_open {ttl_ms: 86400000 process {host: "h" worker_id: "w" pattern: "claims/*" policy {retry_for_ms: 3600000}}}`).Loop
		for range 5 {
			got := r.must(`op claim {key: %q}`, failingKey)
			r.must("op fail {key: %q generation: %d}", got.Key, got.Generation)
			r.pass(1)
		}
		r.wantStatus(failingKey, "ready")
	})
}

func TestTheDefaultLimitSparesLocksAndOldLogs(t *testing.T) {
	r := newStallRig(t, 0)
	for range 5 {
		got := r.must(`op claim {key: "claims/lock"}`)
		r.must("op fail {key: %q generation: %d}", got.Key, got.Generation)
	}
	old := newStallRigAt(t, state.Level6, 1)
	old.failUnder("", 5)
	old.wantStatus(failingKey, "ready")
}

func TestAWorkerThatRetriesForATimeDoesNotResetTheDefaultLimit(t *testing.T) {
	for _, kind := range []string{"", "kind: FAILURE_KIND_CRASH"} {
		r := newStallRig(t, 1)
		r.failUnder("", 2)
		plain := r.loop
		r.loop = r.must(`op loop_open {ttl_ms: 86400000 process {host: "h" worker_id: "w" pattern: "claims/*" policy {retry_for_ms: 3600000}}}`).Loop
		r.must("op fail {key: %q generation: %d %s}", failingKey, r.must(`op claim {key: %q max_attempts: 9}`, failingKey).Generation, kind)
		r.pass(1)
		r.loop = plain
		r.failUnder("", 1)
		r.wantStatus(failingKey, "parked")
	}
}
