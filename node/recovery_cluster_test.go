package node

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
)

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// survivorWithOneWrite opens a directory whose log has a membership, and a write at the given index.
// It uses bbolt, whose files are small enough to copy often.
func survivorWithOneWrite(t *testing.T, index uint64) (*Survivor, error) {
	d, stores := openLogOf(t, BoltLog)
	intent := NewIntent("old", "", []*boardpb.Node{{Id: d.id.NodeID, Name: "n1"}, {Id: "lost", Name: "n2"}})
	batch, err := proto.Marshal(&boardpb.Batch{Format: fsm.Format, Stamp: &boardpb.Stamp{Term: 2}, Commands: []*boardpb.Command{{
		Board: "default", Actor: &boardpb.Actor{Principal: "w", Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER}},
		Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: "facts/a", Value: []byte("1")}}}}})
	succeed(t, err, d.AcceptIntent(intent), d.SetCluster("old", ""), Bootstrap(d.id.NodeID, stores, intent),
		stores.Log.StoreLog(&raft.Log{Index: index, Term: 2, Data: batch}), stores.Close(), d.Close())
	return OpenSurvivor(d.path)
}

func TestACrashDuringARecoveryLeavesTheOldOrTheNewCluster(t *testing.T) {
	s, err := survivorWithOneWrite(t, 2)
	succeed(t, err)
	var crashes []string
	_, keptIn, err := s.recoverAt(time.Now(), func() {
		crashes = append(crashes, t.TempDir())
		succeed(t, os.CopyFS(crashes[len(crashes)-1], os.DirFS(s.dir.path)))
	})
	succeed(t, err, s.Close())

	openWhole := func(path string) (s *Survivor, recovered bool) {
		s, err := OpenSurvivor(path)
		succeed(t, err)
		_, hasIntent, err := s.dir.Intent()
		recovered = Replaces(s.Identity.ClusterID, "old")
		if err != nil || s.View().Board("default").Head().Keys != 1 || recovered != (s.Index == 3) || recovered == hasIntent {
			t.Fatalf("%s mixes both: cluster %s, index %d, intent %v, %v", path, s.Identity.ClusterID, s.Index, hasIntent, err)
		}
		return s, recovered
	}
	repeated := 0
	for _, path := range crashes {
		s, recovered := openWhole(path)
		oldData := filepath.Join(path, filepath.Base(keptIn))
		if !recovered {
			repeated++
			_, oldData, err = s.Recover()
		}
		succeed(t, err, s.Close())
		if s, recovered = openWhole(oldData); recovered {
			t.Errorf("%s does not hold the old data", oldData)
		}
		succeed(t, s.Close())
	}
	if repeated == 0 || repeated == len(crashes) {
		t.Errorf("%d of %d crashes came before the commit; both kinds must occur", repeated, len(crashes))
	}
}

func TestASurvivorWithAGapInItsLogIsRefused(t *testing.T) {
	var refusal *DirError
	if _, err := survivorWithOneWrite(t, 3); !errors.As(err, &refusal) || refusal.Hint != otherSurvivorHint {
		t.Fatalf("got %v", err)
	}
}

func TestOnlyALaterRecoveryReplacesACluster(t *testing.T) {
	for ids, want := range map[[2]string]bool{{"a.r9", "a"}: true, {"a.r10", "a.r9"}: true,
		{"a.r9", "a.r9"}: false, {"a", "a.r9"}: false, {"b.r9", "a"}: false, {"", "a"}: false} {
		if Replaces(ids[0], ids[1]) != want {
			t.Errorf("Replaces(%q) is not %v", ids, want)
		}
	}
}
