package query

import (
	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/phase"
	"raftboard/fsm/state"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// A HistoryQuery may name a shared file or a phase in place of a key, as in file:f-3 or phase:draft.

// fileOrPhaseOf returns the file or the phase that a query, which may be nil, names.
func fileOrPhaseOf(q *wirepb.HistoryQuery) (ref state.Ref, found bool) {
	if q == nil {
		return ref, false
	}
	ref, why := state.ParseRef(q.Key)
	isFileOrPhase := ref.Kind == state.RefFile || ref.Kind == state.RefPhase
	return ref, why == "" && ref.Number == 0 && isFileOrPhase
}

func historyOfFileOrPhase(b *state.Board, actor *boardpb.Actor, ref state.Ref, q *wirepb.HistoryQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	if b.Past() || b.Within() != "" {
		return refusal.BadField("key", "the history of a file or a phase cannot be read at an earlier rev, or for one execution",
			"read all of it, because each version has its rev and its execution")
	}
	page, refused := versionsOf(b, actor, ref, q)
	if refused != nil {
		return refused
	}
	answer.Answer = historyAnswer(b, q, page)
	return nil
}

func historyAnswer(b *state.Board, q *wirepb.HistoryQuery, page *board.VersionPage) *wirepb.ReadResponse_History {
	out := &wirepb.HistoryAnswer{Entries: page.Entries, HasMore: page.More, OldestVersion: page.Oldest, Marks: board.Marks(b, page.Entries...)}
	if q.WithoutValues {
		out.Entries = nil
		for _, e := range page.Entries {
			header := proto.CloneOf(e) // the board may share e with other readers
			header.Value = nil
			out.Entries, out.ValueBytes = append(out.Entries, header), append(out.ValueBytes, uint64(len(e.Value)))
		}
	}
	return &wirepb.ReadResponse_History{History: out}
}

func versionsOf(b *state.Board, actor *boardpb.Actor, ref state.Ref, q *wirepb.HistoryQuery) (*board.VersionPage, *boardpb.Result) {
	if ref.Kind == state.RefFile {
		return board.FileHistory(b, ref.Key, q.Limit, q.BeforeVersion)
	}
	row, refused := phase.Read(b, actor, ref.Key)
	if refused != nil {
		return nil, board.Explain(refused)
	}
	if row.NotReady {
		return nil, refusal.New(boardpb.Code_CODE_FORBIDDEN, "your role may read the data of phase "+ref.Key+" only once it is completed",
			"wait until its owner has completed it")
	}
	return board.PhaseHistory(b, ref.Key, q.Limit, q.BeforeVersion), nil
}
