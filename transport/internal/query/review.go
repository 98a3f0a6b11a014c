package query

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// readReview returns what is stored about the review of an item, such as the result that its worker has offered for review. It
// also returns a pointer, which is a value that the board keeps under a name. A query may ask for either or both.
func readReview(b *state.Board, actor *boardpb.Actor, q *wirepb.ReviewQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	if q.GetKey() == "" && q.GetPointer() == "" {
		return refusal.BadField("key", "the query names neither an item nor a pointer", "give a key, a pointer or both")
	}
	out := &wirepb.ReviewAnswer{Pointer: b.Pointer(q.Pointer)}
	if q.Key != "" {
		_, _, lease, _, refused := board.Get(b, q.Key)
		if refused != nil && refused.Code != boardpb.Code_CODE_NOT_FOUND {
			return refused
		}
		out.Lease, out.Review = lease, b.ItemReview(q.Key)
	}
	v, o := out.Review, out.Review.GetOffer()
	// The offered result is left out unless the caller asks for it and may read it. Otherwise, if the review has files and the
	// caller holds the item, the caller also gets the files' tickets. Those are the secrets that let it attach the files to the
	// final result.
	if o != nil && (!q.WithResult || !state.ScopeOf(b.Cluster(), actor).Reaches(cmp.Or(o.ResultsKey, q.Key))) {
		out.Review = &boardpb.ItemReview{Key: v.Key, Generation: v.Generation, Notes: v.Notes, RefundIfLost: v.RefundIfLost, CancelledAfter: v.CancelledAfter,
			Offer: &boardpb.Offer{Worker: o.Worker, ResultsKey: o.ResultsKey, Cites: o.Cites}}
	} else if l := out.Lease; len(o.GetAttachments())+len(v.GetCarriedFiles()) > 0 && l.GetState() == boardpb.LeaseState_LEASE_STATE_HELD && l.Owner == state.Principal(actor) {
		out.Review = proto.CloneOf(v) // the stored review must not get the tickets
		for _, a := range slices.Concat(out.Review.Offer.GetAttachments(), out.Review.CarriedFiles) {
			a.Ticket = b.StoredFile(a.Sha256).GetTicket()
		}
	}
	answer.Answer = &wirepb.ReadResponse_Review{Review: out}
	return nil
}
