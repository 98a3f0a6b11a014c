package boards

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// An upload says how far it is after each progressBytes, and later whenever it has grown by a quarter.
const progressBytes = 16 << 20

// upload sends the boards of a file, one after the other.
type upload struct {
	*app
	client *client.Client
	there  map[string]*wirepb.BoardRow // the boards that the cluster had before

	restorer   *client.Restorer // of the board that is being sent, like the next three
	refs       references
	sent, told uint64

	restored  render.View
	withFiles []string
}

func newUpload(a *app, c *client.Client, there map[string]*wirepb.BoardRow) *upload {
	table := &render.Table{Columns: render.Cols("BOARD", "REV", "INCARNATION", "+REPLACES")}
	return &upload{app: a, client: c, there: there, restored: render.View{Table: table}}
}

func (u *upload) send(ctx context.Context, file savedFile, boards []*storedBoard) error {
	return file.eachRecord(boards,
		func(r *boardpb.SnapshotRecord) error { return u.explainNoRoom(u.sendRecord(ctx, r), r.Board) },
		func(b *storedBoard) error { return u.explainNoRoom(u.finish(ctx, b), b.name) })
}

func (u *upload) sendRecord(ctx context.Context, r *boardpb.SnapshotRecord) error {
	if u.restorer == nil {
		u.restorer, u.refs, u.sent, u.told = u.client.RestoreBoard(r.Board), references{}, 0, 0
	}
	if u.sent += uint64(proto.Size(r)); u.sent-u.told >= max(progressBytes, u.told/4) {
		u.console.Warn("board %s: %s sent", r.Board, render.Bytes(u.sent))
		u.told = u.sent
	}
	return cli.Refused(cmp.Or(u.refs.take(r), u.restorer.Record(ctx, r)))
}

func (u *upload) finish(ctx context.Context, b *storedBoard) error {
	if u.told > 0 {
		u.console.Warn("board %s: all is sent, and the cluster is building the board", b.name)
	}
	was := u.there[b.name].GetIncarnation()
	r, err := cli.Settled(u.restorer.Finish(ctx, b.rev, b.digest[:], was))
	if u.restorer = nil; err != nil {
		return err
	}
	if len(u.refs) > 0 {
		u.withFiles = append(u.withFiles, b.name)
	}
	o := render.Obj("board", b.name, "rev", r.GetRev(), "incarnation", r.GetIncarnation(), "saved_rev", b.rev)
	o.AddSet("replaces", was)
	u.restored.Lines, u.restored.Names = append(u.restored.Lines, o), append(u.restored.Names, b.name)
	u.restored.Table.Row(b.name, cli.Num(r.GetRev()), r.GetIncarnation(), was)
	return nil
}

// explainNoRoom rewords a budget's refusal of a restore that replaces a board. The usual advice
// to purge would delete results and still leave too little room.
func (u *upload) explainNoRoom(err error, name string) error {
	refused, is := errors.AsType[*exitcode.Refused](err)
	if !is || u.there[name].GetIncarnation() == "" {
		return err
	}
	r := proto.CloneOf(refused.Result)
	var kept uint64
	var raise string
	switch r.GetField() {
	case boardpb.FieldMemoryBudget:
		kept, raise = u.there[name].GetMemoryBytes(), u.console.Hint("raise the budget with {memory-budget}")
	case boardpb.FieldDiskBudget:
		kept, raise = u.there[name].GetLiveBytes(), "give the nodes larger volumes, or raise disk_budget if you have set it"
	default:
		return err
	}
	r.Message += fmt.Sprintf("; board %s, which the restore replaces, keeps its %s until the upload is complete", name, render.Bytes(kept))
	r.Hint = u.console.Hint("save the board with {board-snapshot $name --to FILE}, delete it with {board-delete $name}, and restore again", name) +
		"; if the saved board is too large even then, " + raise
	return &exitcode.Refused{Result: r}
}

func (u *upload) printRestored() error {
	if len(u.restored.Lines) == 0 {
		return nil
	}
	u.restored.Object = render.Obj("boards", u.restored.Lines)
	return u.console.Out.Print(u.restored)
}
