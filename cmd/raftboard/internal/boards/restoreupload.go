package boards

import (
	"context"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// An upload reports its progress each time that it has sent another progressBytes, or another quarter of what it had sent at the last
// report, whichever is more.
const progressBytes = 16 << 20

// upload sends the boards of a file, one after the other.
type upload struct {
	*app
	client *client.Client
	there  map[string]*wirepb.BoardRow // the boards that the cluster had before

	// These are about the board that is being sent.
	restorer   *client.Restorer
	sent, told uint64 // the bytes so far, and at the last note of progress

	restored render.View
}

func newUpload(a *app, c *client.Client, there map[string]*wirepb.BoardRow) *upload {
	table := &render.Table{Columns: render.Cols("BOARD", "REV", "INCARNATION", "+REPLACES")}
	return &upload{app: a, client: c, there: there, restored: render.View{Table: table}}
}

func (u *upload) send(ctx context.Context, file savedFile, boards []*storedBoard) error {
	return file.eachRecord(boards,
		func(r *boardpb.SnapshotRecord) error { return u.sendRecord(ctx, r) },
		func(b *storedBoard) error { return u.finish(ctx, b) })
}

func (u *upload) sendRecord(ctx context.Context, r *boardpb.SnapshotRecord) error {
	if u.restorer == nil { // this is the first record of a board
		u.restorer = u.client.RestoreBoard(r.Board)
		u.sent, u.told = 0, 0
	}
	u.sent += uint64(proto.Size(r))
	if u.sent-u.told >= max(progressBytes, u.told/4) {
		u.console.Warn("board %s: %s sent", r.Board, render.Bytes(u.sent))
		u.told = u.sent
	}
	return cli.Refused(u.restorer.Record(ctx, r))
}

func (u *upload) finish(ctx context.Context, b *storedBoard) error {
	if u.told > 0 {
		u.console.Warn("board %s: all is sent, and the cluster is building the board", b.name)
	}
	was := u.there[b.name].GetIncarnation()
	r, err := cli.Settled(u.restorer.Finish(ctx, b.rev, b.digest[:], was))
	u.restorer = nil
	if err != nil {
		return err
	}
	u.notePausedSchedules(ctx, b.name)
	o := render.Obj("board", b.name, "rev", r.GetRev(), "incarnation", r.GetIncarnation(), "saved_rev", b.rev)
	o.AddSet("replaces", was)
	u.restored.Lines = append(u.restored.Lines, o)
	u.restored.Names = append(u.restored.Names, b.name)
	u.restored.Table.Row(b.name, cli.Num(r.GetRev()), r.GetIncarnation(), was)
	return nil
}

func (u *upload) printRestored() error {
	if len(u.restored.Lines) == 0 {
		return nil
	}
	u.restored.Object = render.Obj("boards", u.restored.Lines)
	return u.console.Out.Print(u.restored)
}
