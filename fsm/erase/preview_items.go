package erase

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file finds the records that may repeat an item's text, although they do not cite it.

// noteItem notes what has had to do with a key that goes, if it is an item.
func (p *previewer) noteItem(key string) {
	l := p.b.Lease(key)
	if !l.GetPosted() {
		return
	}
	p.items[key] = true
	p.oldestRev = min(p.oldestRev, p.b.FirstRevOf(key))
	p.noteChildren(l)
	noteUser := func(user *boardpb.Lease) bool { p.noteAttempts(user); return true }
	p.b.Dependents(l, noteUser)
	p.b.Followers(l, noteUser)
	p.b.JobsThatAwaited(key, func(job string) { p.noteAttempts(p.b.Lease(job)) })
}

// noteAttempts notes an item that has been given some text, if it has run. Its steps, logs, reasons and children may quote that.
// l may be nil.
func (p *previewer) noteAttempts(l *boardpb.Lease) {
	hasRun := len(l.GetPrevious()) > 0 || locksHeld(l) > 0 || l.GetState() == boardpb.LeaseState_LEASE_STATE_DONE
	if !hasRun || !l.Posted || p.near[itemRef(l.Key)] {
		return
	}
	p.noteNear(itemRef(l.Key))
	p.noteChildren(l)
}

func (p *previewer) noteChildren(l *boardpb.Lease) {
	noteChild := func(child string) bool {
		if p.b.Lease(child).GetPosted() {
			p.noteNear(itemRef(child))
		}
		return true
	}
	p.b.LinkedChildren(l, noteChild)
	p.b.MarkedChildren(l.Key, noteChild)
}

func itemRef(key string) string { return state.Ref{Kind: state.RefKey, Key: key}.String() }

// findMessagesOfItems notes the messages to and from the items that go.
func (p *previewer) findMessagesOfItems() {
	if len(p.items) == 0 {
		return
	}
	isGone := func(item *boardpb.ItemRef) bool { return p.items[item.GetKey()] }
	p.b.MessagesSince(p.oldestRev, func(posted *boardpb.Posted) {
		m := posted.Message
		if keepsText := !posted.Erased && posted.Archived == nil; keepsText && (isGone(m.FromItem) || slices.ContainsFunc(m.ToItems, isGone)) {
			p.near[state.MessageKey(m.Sequence)] = true
		}
	})
}
