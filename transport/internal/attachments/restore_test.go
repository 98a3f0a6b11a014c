package attachments_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

func (f *fixture) dial() *client.Client {
	c := must(client.Dial(client.Config{Endpoints: f.Addrs(), As: "ann", Dialer: f.Dialer("ann")}))
	f.t.Cleanup(func() { _ = c.Close() })
	return c
}

func (f *fixture) setGrace(grace time.Duration) {
	f.apply(&boardpb.Command{Op: &boardpb.Command_ClusterSet{ClusterSet: &boardpb.ClusterSet{AttachmentGraceMs: new(grace.Milliseconds())}}})
}

func (f *fixture) deleteBoard(name string) {
	f.apply(&boardpb.Command{Op: &boardpb.Command_BoardDelete{BoardDelete: &boardpb.BoardDelete{Name: name}}})
}

func (f *fixture) recoverAlone() {
	noError(f.Stop(0))
	survivor := must(node.OpenSurvivor(f.Member(0).Dir))
	id, _, err := survivor.Recover()
	noError(errors.Join(err, survivor.Close()))
	f.id = id
	f.restart(0)
}

func (f *fixture) export(board string) []byte {
	var file bytes.Buffer
	must(f.dial().Board(board).Export(f.t.Context(), &file))
	return file.Bytes()
}

func (f *fixture) restore(board string, export []byte) {
	ctx, restorer := f.t.Context(), f.dial().RestoreBoard(board)
	saved := must(client.ReadExport(bytes.NewReader(export), func(r *boardpb.SnapshotRecord) error { return restorer.Record(ctx, r) }))
	must(restorer.Finish(ctx, saved.Rev, must(hex.DecodeString(saved.Digest)), ""))
}

func TestBackupsKeepTheirFilesBetweenRecoveredAndNewClusters(t *testing.T) {
	onEitherStore(t, func(t *testing.T) {
		store := newStore(t)
		recovered, fresh := start(t, store), start(t, store)
		recovered.recoverAlone()
		recovered.put("facts/a", []byte("a"))
		fresh.restore("default", recovered.export("default"))
		fresh.want(0, "facts/a", []byte("a"))

		fresh.put("facts/b", []byte("b"))
		recovered.deleteBoard("default")
		recovered.restore("default", fresh.export("default"))
		if problems := recovered.check(&wirepb.CheckAttachmentsRequest{Verify: true}); problems != "" {
			t.Error(problems)
		}
	})
}
