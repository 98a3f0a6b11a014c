package state

import (
	"slices"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// An item has an inbox of messages, as an agent's name does. Each attempt reads it from the start, because it knows nothing of
// what earlier attempts were told. The read position of an attempt is a Watermark record, which has the item's key in the field
// Desk and the generation of the lease in the field Thread.

const (
	attemptReader = "@attempt" // the Principal of those Watermark records
	itemOrders    = "i"        // begins the Address of every item
)

// An Address is the prefix under which the index of messages lists those to one name, to one item or to all.
type Address string

// AddressOfAll is the address of the messages to everybody.
const AddressOfAll Address = "*"

// AddressOfName is the address of the messages that mention a name or reply to it.
func AddressOfName(name string) Address { return Address(inboxOrder(name)) }

// AddressOfItem is the address of the messages to an item.
func AddressOfItem(item *boardpb.ItemRef) Address {
	return Address(itemOrders + item.Key + "\x00" + numberKey(item.PostedPos))
}

// NextMessageTo is the first message to an address whose number is above after, or nil.
func (b *Board) NextMessageTo(to Address, after uint64) (next *boardpb.Posted) {
	b.forward(string(to), after, func(p *boardpb.Posted) bool { next = p; return false })
	return next
}

// NewestMessagesTo calls each for the messages to an address, the newest first.
func (b *Board) NewestMessagesTo(to Address, each func(*boardpb.Posted) bool) {
	b.back(string(to), 0, each)
}

// HasItemMessages tells whether anybody has written to an item.
func (b *Board) HasItemMessages() bool {
	return treesOf(b).said != nil && anyWithPrefix(treesOf(b).said, itemOrders)
}

// AttemptPosition is how far the latest attempt at an item has read, or nil.
func (b *Board) AttemptPosition(l *boardpb.Lease) *boardpb.Watermark {
	w, _ := watermarkTable.in(b.published).get(watermarkKey(attemptReader, l.Key, l.Generation), b.at)
	return w
}

// AttemptPositionWith is what AttemptPosition becomes if the attempt reads all messages up to through, and some others.
func (x *Txn) AttemptPositionWith(a *boardpb.AttemptRef, through uint64, others []uint64) (_ *boardpb.Watermark, isNew bool) {
	old := x.Watermark(attemptReader, a.Key, a.Generation)
	return &boardpb.Watermark{Principal: attemptReader, Desk: a.Key, Thread: a.Generation, Sequence: max(through, old.GetSequence()),
		PresentAbove: readAheadWith(old, through, others)}, old == nil
}

// ReadByJob is called when the job of the item l has read its messages up to through. It returns how far the read position in the
// inbox of the worker's name can move, or 0 if it cannot move. That position must not pass a message that the job did not get.
func (x *Txn) ReadByJob(name string, l *boardpb.Lease, through uint64) (position uint64) {
	left := leaseinfo.MaxMarkedAttempts // bounds how many messages one call passes
	ascendNumbers(&x.b.said, inboxOrder(name), x.Watermark(inboxReader, name, 0).GetSequence()+1, func(n uint64) bool {
		m := x.b.message(n).Message
		toItem := slices.ContainsFunc(m.ToItems, func(to *boardpb.ItemRef) bool { return to.Key == l.Key && to.PostedPos == l.PostedPos })
		if n > through || !toItem && !jobGetsByName(l, m) {
			return false
		}
		position = n
		left--
		return left > 0
	})
	return position
}

// jobGetsByName tells whether the job of a held item gets a message that was sent to its worker's name. It gets no
// replies, none of its own messages, and none from before its grant.
func jobGetsByName(l *boardpb.Lease, m *boardpb.Message) bool {
	return m.Parent == 0 && m.FromItem.GetKey() != l.Key && leaseinfo.SentSinceGrant(l, m)
}

// forgetAttemptPosition drops the read position of an attempt when the item is granted again or removed. The position
// outlasts the end of the lease, because a job may go on after it has completed its item.
func (x *Txn) forgetAttemptPosition(old, l *boardpb.Lease) {
	if old.GetGeneration() == 0 {
		return
	}
	isSameAttempt := l.GetPosted() && l.Generation == old.Generation
	if isSameAttempt || isEmpty(x, watermarkTable) || attemptsHaveNoInbox(x) {
		return
	}
	if w := x.Watermark(attemptReader, old.Key, old.Generation); w != nil {
		x.DropWatermark(w)
	}
}

func isAttemptPosition(r *boardpb.SnapshotRecord) bool {
	return r.GetWatermark().GetPrincipal() == attemptReader
}

// itemRefBytes is the part of MessageBytes that feature level 3 does not have.
func itemRefBytes(m *boardpb.Message) (n int) {
	for _, item := range m.ToItems {
		n += traceOverhead + 2*len(item.Key) // the key is stored twice: in the message and in the index
	}
	if m.FromItem != nil {
		n += traceOverhead + len(m.FromItem.Key)
	}
	return n
}
