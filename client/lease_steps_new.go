package client

import (
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"raftboard/client/worker/steps"
	boardpb "raftboard/fsm/pb"
)

// A step usually begins with a read, which looks for its stored result and checks the lease. This file tells when that
// read can be left out: the item came without steps, only this process stores any, and the board has just confirmed the lease.

// confirmedFor is how long after a grant or a stored step the client trusts that the lease holds, without a read.
const confirmedFor = 100 * time.Millisecond

// isKnownNew tells whether the read can be left out, because the board would neither find the step nor refuse the read.
func (s jobStep) isKnownNew(use steps.Use) bool {
	if s.lease == nil || use != steps.First || !isStepName(s.name) {
		return false
	}
	// handedOut means that the loop's ID was given out, so another process could store steps under it.
	storesAlone := s.loop.worker != nil && !s.loop.handedOut.Load()
	return storesAlone && s.lease.claimed.GetNoSteps() && s.lease.isJustConfirmed()
}

func isStepName(name string) bool {
	fits := name != "" && len(name) <= boardpb.MaxStepNameBytes
	return fits && utf8.ValidString(name) && !strings.ContainsFunc(name, unicode.IsControl)
}

func (l *Lease) isJustConfirmed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	confirmed := l.grantedAt.Add(l.lastStepAfter)
	return l.stage == leaseLive && time.Since(confirmed)+l.loop.c.sleptSince(confirmed) < confirmedFor
}

func (l *Lease) noteStoredStep() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastStepAfter = time.Since(l.grantedAt)
}
