package main

import (
	"testing"
	"time"

	"raftboard/cmd/raftboard/internal/boards"
	boardpb "raftboard/fsm/pb"
)

func TestARestoreNeitherRevivesNorProlongsACredential(t *testing.T) {
	const hour = 3_600_000
	saved := &boardpb.ClusterRecord{TMs: 100 * hour, WallMs: time.Now().UnixMilli() - 10*hour, Credentials: []*boardpb.Credential{
		{Id: "endless"},
		{Id: "expiring", ExpiresTMs: 115 * hour},
		{Id: "expired since", ExpiresTMs: 105 * hour},
		{Id: "revoked before", RevokedBy: "op"},
		{Id: "revoked since"},
		{Id: "join string", AdmitsNodes: true, ExpiresTMs: 115 * hour},
		{Id: "registered again", Certificate: "scout"},
	}}
	live := &boardpb.ClusterRecord{Credentials: []*boardpb.Credential{{Id: "revoked since", RevokedBy: "op"}, {Id: "new", Certificate: "scout"}}}
	got := boards.MissingCredentials(saved, live)
	if len(got) != 2 || got[0].TtlMs != 0 || got[1].TtlMs > 5*hour || got[1].TtlMs < 4*hour {
		t.Fatalf("want the endless one, and one with five hours left; got %v", got)
	}
}
