package state

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// SummariesBefore calls each for the summaries of a conversation that end before the message with the number before. It goes from
// the last to the first, until each returns false. It leaves out the summaries that a wider one has replaced. A read of an
// earlier rev gets those that had not been replaced then.
func (b *Board) SummariesBefore(desk string, thread, before uint64, each func(p *boardpb.Posted) bool) {
	var visit func(n uint64) bool
	visit = func(n uint64) bool {
		if p := b.Message(n); p != nil {
			return p.Digest.GetThrough() >= before || each(p)
		}
		// Summary n did not exist yet at the rev that b shows. So visit the summaries that it has replaced since.
		for _, older := range slices.Backward(b.Today().Message(n).GetDigest().GetReplaces()) {
			if !visit(older) {
				return false
			}
		}
		return true
	}
	// said indexes the transcript as it is now, even if b shows an earlier rev.
	if treesOf(b).said != nil {
		summaries(treesOf(b).said, desk, thread, before, visit)
	}
}
