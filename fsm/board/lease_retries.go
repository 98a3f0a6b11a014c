package board

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/attempts"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file decides what follows a failed attempt: the item is parked, or it is tried again after a pause. The worker
// gives the length of that pause. But if the worker has set retry_for_ms (--retry-for), package attempts chooses it.

// fieldRetryFor marks the answer to a failure whose pause the board has chosen.
const fieldRetryFor = "retry_for"

func failUsesLevel6(o *boardpb.Fail) bool {
	return o.GetKeepsOutput() || o.GetFailedWait() != "" || o.GetKind() != boardpb.FailureKind_FAILURE_KIND_UNSPECIFIED
}

func checkFailureKind(kind boardpb.FailureKind) *boardpb.Result {
	if kind < 0 || kind > boardpb.FailureKind_FAILURE_KIND_TIME_LIMIT {
		return bad("kind", "%d; use crash, check or time_limit, or leave it out", kind)
	}
	return nil
}

// failLease ends a failed attempt, and parks the item or gives it a pause. It returns the pause for the answer. For a parked
// item, that is 0 if the board chooses the pauses, and otherwise the pause that the worker asked for, although it has no effect.
func failLease(x *state.Txn, l *boardpb.Lease, cause boardpb.EndedBy, o *boardpb.Fail) (pauseMs int64) {
	park, pauseMs := o.Park, o.RetryAfterMs
	isCrash, isCheck := o.Kind == boardpb.FailureKind_FAILURE_KIND_CRASH, o.Kind == boardpb.FailureKind_FAILURE_KIND_CHECK
	if isCrash {
		l = withCrash(x, l)
	}
	// A job has run if the worker reports a failure, or has confirmed the lease. A lease is unconfirmed if it was granted to a
	// waiting claim whose caller has not answered since.
	wasTried := cause == boardpb.EndedBy_ENDED_BY_FAILED || !isUnconfirmed(l)
	retriesForATime := attempts.RetryForMs(x.Loop(l.Loop)) > 0 && wasTried
	if retriesForATime && !park {
		l = x.CloneLease(l)
		if isCrash || isCheck { // waiting mends neither, so the claim's limit on attempts stays in force
			l.Retries = attempts.RetriesAfterCrashOrCheck(x, l, o.RetryAfterMs)
		} else {
			l.Retries, park = attempts.RetriesAfterFailure(x, l, o.RetryAfterMs)
			l.MaxAttempts = 0 // RetriesAfterFailure has decided whether to park, so the claim's limit must not; the namespace's still can
		}
		pauseMs = l.Retries.PauseMs
	}
	to := free
	if park && !x.Key(l.Key).Deleted() {
		to = parked
	}
	l = endLease(x, l, to, cause, o.Reason)
	if pauseMs > 0 && l.State == free {
		next := x.CloneLease(l)
		next.FreeTMs = x.T() + pauseMs
		x.PutLease(next)
	}
	emitEnd(x, boardpb.Kind_KIND_FAIL, l, l.Previous[0])
	if retriesForATime && l.State == parked {
		return 0
	}
	return pauseMs
}

// withCrash returns a copy of a lease that remembers a crash.
func withCrash(x *state.Txn, l *boardpb.Lease) *boardpb.Lease {
	l = x.CloneLease(l)
	l.Retries = cmp.Or(proto.CloneOf(l.Retries), new(boardpb.Retries))
	l.Retries.Crashed = true
	return l
}

// crashOf returns the reason to record if a lease ends because its worker vanished during the job. Otherwise it returns "".
func crashOf(x *state.Txn, l *boardpb.Lease, cause boardpb.EndedBy) (reason string) {
	switch {
	case cause == boardpb.EndedBy_ENDED_BY_EXPIRED:
		reason = "the lease expired, because its worker crashed or was cut off"
	case cause == boardpb.EndedBy_ENDED_BY_LOOP_CLOSED && x.Command().GetLoopClose().GetAbandoned():
		reason = "its worker crashed or was killed"
	default:
		return ""
	}
	isJob := l.Posted && !isUnconfirmed(l) && state.WorkerOf(x.Loop(l.Loop)) != ""
	if !isJob || crashesGoUnrecorded(x) {
		return ""
	}
	return reason
}
