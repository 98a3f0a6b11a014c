package boards

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/jsonform"
	"raftboard/internal/nextstep"
	wirepb "raftboard/transport/pb"
)

// printRoom shows who uses the board's room, and how to remove the largest use.
func (a *app) printRoom(ctx context.Context) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	s, read, err := b.StatsWithRoom(ctx, a.remote.Reading())
	if err != nil {
		return cli.Refused(err)
	}
	if s.GetMemoryBytes() == 0 && s.GetLiveBytes() > 0 {
		return cli.Refusal(boardpb.Code_CODE_NOT_ACTIVE, "this node is too old to say who uses a board's room", "upgrade the nodes")
	}
	t := &render.Table{Columns: render.Cols("PRINCIPAL", "NAMESPACE", "SIZE", "RECORDS", "LARGEST KEY", "ITS SIZE"),
		Title: fmt.Sprintf("BOARD %s   %s   counts %s against the memory budget", a.g.Board, render.Bytes(s.GetLiveBytes()), render.Bytes(s.GetMemoryBytes()))}
	view := render.View{Table: t}
	for _, u := range s.GetRoomUses() {
		size := ""
		if u.GetLargestKey() != "" {
			size = render.Bytes(u.GetLargestKeyBytes())
		}
		t.Row(u.GetPrincipal(), u.GetNamespace(), render.Bytes(u.GetBytes()), cli.Num(u.GetRecords()), u.GetLargestKey(), size)
		view.Names = append(view.Names, u.GetPrincipal())
	}
	view.Object = render.From(jsonform.RoomUses(a.g.Board, read.Rev, s))
	if err := a.console.Out.Print(view); err != nil || a.console.Out.Machine() || len(s.GetRoomUses()) == 0 {
		return err
	}
	largest := s.GetRoomUses()[0]
	a.console.Suggest("to remove what takes most: %s", howToRemove(largest, read.Rev))
	a.console.Suggest("to stop %s, revoke its credentials, which raftboard token list shows", largest.GetPrincipal())
	return nil
}

// howToRemove names the commands by which an operator frees a use. A deleted value stays as history until a compaction.
func howToRemove(u *wirepb.RoomUse, rev uint64) string {
	key := nextstep.Quote(u.GetLargestKey())
	compact := fmt.Sprintf("raftboard board compact --before %d gives up earlier versions", rev+1)
	switch {
	case u.GetNamespace() == state.TranscriptUse && u.GetLargestKey() == "":
		return "raftboard transcript archive --help says how to remove messages"
	case u.GetMode() == boardpb.Mode_MODE_APPEND:
		return "raftboard delete " + key + " removes that key with all its items"
	case u.GetMode() == boardpb.Mode_MODE_LEASED:
		return "raftboard purge " + nextstep.Quote(u.GetNamespace()) + " --state done removes the finished items"
	case u.GetMode() == boardpb.Mode_MODE_OWNED:
		segments := strings.Split(u.GetNamespace(), "/")
		segments[slices.Index(segments, "*")] = u.GetPrincipal() // the first such segment names the owner
		return "raftboard purge " + nextstep.Quote(strings.Join(segments, "/")) + " --state done removes those keys"
	}
	return compact
}
