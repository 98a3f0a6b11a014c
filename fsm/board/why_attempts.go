package board

import (
	"fmt"
	"slices"

	"raftboard/fsm/attemptinfo"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// whyAttempts makes the rows of `raftboard why` that say how the last attempt at an item ended, which failure came before
// it, and what partial work the attempts have left.
func whyAttempts(b *state.Board, l *boardpb.Lease) (rows []WhyRow) {
	if len(l.Previous) > 0 {
		p := l.Previous[0]
		rows = append(rows, WhyRow{What: "before", Who: p.Owner, Since: p.EndedWallMs,
			About: fmt.Sprintf("generation %d ended: %s%s", p.Generation, endName(p.EndedBy), quotedFailure(p.Reason))})
	}
	if p := leaseinfo.FailureBeforeReleases(l); p != nil {
		row := WhyRow{What: "failed", Who: p.Owner, Since: p.EndedWallMs,
			About: fmt.Sprintf("generation %d was the last to fail%s", p.Generation, quotedFailure(leaseinfo.ReasonOf(p)))}
		if hasOutput(b, l.Key, p.Generation) {
			row.Wording = hint.New("{logs-of $key $generation}", l.Key, p.Generation)
		}
		rows = append(rows, row)
	}
	current := &boardpb.Previous{Owner: l.Owner, PartialRefs: l.PartialRefs, PartialOmitted: l.PartialOmitted}
	for _, p := range append([]*boardpb.Previous{current}, l.Previous...) {
		refs := slices.DeleteFunc(slices.Clone(p.PartialRefs), func(ref string) bool { return !hasVersion(b, ref) })
		if len(refs) > 0 && l.State != done {
			rows = append(rows, WhyRow{What: "partial", Who: p.Owner, Wording: hint.New("{get $ref}", refs[0]),
				About: "work in " + SomeOf(refs, uint64(len(refs))+uint64(p.PartialOmitted))})
		}
	}
	return rows
}

// quotedFailure puts the line that stands for a failure first, because a narrow table cuts off the rest.
func quotedFailure(reason string) string {
	if line := attemptinfo.ReasonLine(reason); line != reason {
		return quoted(line) + "; in full" + quoted(reason)
	}
	return quoted(reason)
}

// hasOutput tells whether the board has the output of an attempt. Attempts that ran in one job share the log of one of them.
func hasOutput(b *state.Board, key string, generation uint64) bool {
	log := b.AttemptLog(key, generation)
	if log.GetSharesKey() != "" {
		log = b.AttemptLog(log.SharesKey, log.SharesGeneration)
	}
	return len(log.GetOutput()) > 0
}

func hasVersion(b *state.Board, text string) bool {
	ref, _ := state.ParseRef(text)
	return b.HeaderAt(ref.Key, ref.Number) != nil
}
