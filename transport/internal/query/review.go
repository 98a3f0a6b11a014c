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
		out.Lease, out.Review = shownLease(b, lease), b.ItemReview(q.Key)
	}
	review, offer := out.Review, out.Review.GetOffer()
	// The offered result is left out unless the caller asks for it and may read it.
	hidesResult := offer != nil && (!q.WithResult || !state.ScopeOf(b.Cluster(), actor).Reaches(cmp.Or(offer.ResultsKey, q.Key)))
	hasFiles := len(offer.GetAttachments())+len(review.GetCarriedFiles()) > 0
	switch {
	case hidesResult:
		out.Review = &boardpb.ItemReview{Key: review.Key, Generation: review.Generation, Notes: review.Notes,
			RefundIfLost: review.RefundIfLost, CancelledAfter: review.CancelledAfter,
			Offer: &boardpb.Offer{Worker: offer.Worker, ResultsKey: offer.ResultsKey, Cites: offer.Cites}}
	case hasFiles && out.Lease.GetState() == boardpb.LeaseState_LEASE_STATE_HELD && out.Lease.Owner == state.Principal(actor):
		// The holder of the item also gets the files' tickets, the secrets that let it attach those files to the final result.
		out.Review = proto.CloneOf(review) // the stored review must not get the tickets
		for _, a := range slices.Concat(out.Review.Offer.GetAttachments(), out.Review.CarriedFiles) {
			a.Ticket = b.StoredFile(a.Sha256).GetTicket()
		}
	}
	answer.Answer = &wirepb.ReadResponse_Review{Review: out}
	return nil
}
