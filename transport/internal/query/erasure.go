package query

import (
	"cmp"

	"raftboard/fsm"
	"raftboard/fsm/board"
	"raftboard/fsm/erase"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// erasureListed bounds each list of the answer.
const erasureListed = erase.ListedMatches

// readErasure says what an erasure would remove. The command's own checks decide whether it may.
func readErasure(b *state.Board, actor *boardpb.Actor, q *wirepb.ErasureQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	c := &boardpb.Command{Board: b.Name(), Actor: actor, Op: &boardpb.Command_Erase{Erase: &boardpb.Erase{Targets: q.GetTargets()}}}
	if refused := cmp.Or(board.CheckTargets(q.GetTargets()), fsm.CheckLevel(c, b.Cluster().Level)); refused != nil {
		return board.Explain(refused)
	}
	if refused := cmp.Or(board.MayAct(b.Cluster(), c), board.Permit(c)); refused != nil {
		return board.Explain(refused)
	}
	preview, refused := erase.PreviewOf(b, actor, q.Targets)
	if refused != nil {
		return board.Explain(refused)
	}
	tally, named := preview.Tally, min(len(preview.Staying), erasureListed)
	answer.Answer = &wirepb.ReadResponse_Erasure{Erasure: &wirepb.ErasureAnswer{
		Records: tally.Purged, Results: tally.PurgedResults, Bytes: tally.PurgedBytes, Running: tally.Held, Copies: tally.Withdrawn,
		Matches: preview.Matches, Citing: preview.Staying[:named], MoreCiting: uint64(len(preview.Staying) - named),
		Boards: otherBoardsWith(b, actor, q.Targets), Limited: board.Admit(b.Cluster(), actor, board.Reach{Board: state.ClusterBoard, Whole: true}) != nil}}
	return nil
}

// otherBoardsWith lists the other boards on which a target matches too, if the caller may read them. A fork does not record its
// source, so nothing else leads to the copies there.
func otherBoardsWith(b *state.Board, actor *boardpb.Actor, targets []string) (names []string) {
	view := b.View()
	for _, name := range view.BoardNames() {
		if len(names) == erasureListed {
			break
		}
		if name == b.Name() || board.Admit(view.Cluster(), actor, board.Reach{Board: name}) != nil {
			continue
		}
		if erase.MatchesAny(b, view.Board(name), targets) {
			names = append(names, name)
		}
	}
	return names
}
