package node

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"raftboard/fsm"
)

func snapshotOfNewState(t *testing.T) []byte {
	t.Helper()
	var content bytes.Buffer
	if err := (&Node{fsm: fsm.New(fsm.Options{})}).WriteSnapshot(&content); err != nil {
		t.Fatal(err)
	}
	return content.Bytes()
}

func withBitFlipped(content []byte, at int) []byte {
	changed := bytes.Clone(content)
	changed[at] ^= 1 << (at % 8)
	return changed
}

func TestAFlippedBitInAStoredSnapshotIsFoundBeforeAndAfterItIsOpened(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	base, content := t.TempDir(), snapshotOfNewState(t)
	store, err := openSnapshots(base, hclog.NewNullLogger())
	check(err)
	_, tr := raft.NewInmemTransport("")
	sink, err := store.Create(1, 5, 1, raft.Configuration{}, 1, tr)
	check(err)
	_, err = sink.Write(content)
	check(errors.Join(err, sink.Close()))
	file := filepath.Join(base, "snapshots", sink.ID(), "state.bin")
	restoreAs := func(later []byte) error {
		check(os.WriteFile(file, content, 0o600))
		_, opened, err := store.Open(sink.ID())
		if check(err); !isChecked(opened) {
			t.Fatal("a restore would hash the file again")
		}
		check(os.WriteFile(file, later, 0o600))
		return fsm.New(fsm.Options{}).Restore(selfChecking{opened})
	}
	check(restoreAs(content))
	for at := range content {
		for how, damaged := range map[string][]byte{"a flipped bit": withBitFlipped(content, at), "a cut": content[:at]} {
			if restoreAs(damaged) == nil {
				t.Fatalf("%s at byte %d was restored", how, at)
			}
			if _, _, err := store.Open(sink.ID()); !errors.Is(err, errSnapshotChanged) {
				t.Fatalf("%s at byte %d was opened: %v", how, at, err)
			}
		}
	}
}

func TestARestoreHashesASnapshotUnlessItChecksItself(t *testing.T) {
	t.Parallel()
	content, machine := snapshotOfNewState(t), fsm.New(fsm.Options{})
	wrongSum := withBitFlipped(content, len(content)-1)
	if machine.Restore(io.NopCloser(bytes.NewReader(wrongSum))) == nil {
		t.Error("a wrong SHA-256 was accepted")
	}
	if err := machine.Restore(selfChecking{io.NopCloser(bytes.NewReader(wrongSum))}); err != nil {
		t.Errorf("it was hashed again: %v", err)
	}
	failsLate := io.MultiReader(bytes.NewReader(content), iotest.ErrReader(errSnapshotChanged))
	if err := machine.Restore(selfChecking{io.NopCloser(failsLate)}); !errors.Is(err, errSnapshotChanged) {
		t.Errorf("it was not read to its end: %v", err)
	}
}

func TestASnapshotThatChangedOnItsWayFailsBeforeRaftStoresIt(t *testing.T) {
	t.Parallel()
	content := snapshotOfNewState(t)
	for _, link := range []func(io.Reader) io.Reader{iotest.OneByteReader, iotest.DataErrReader} {
		receive := func(sent []byte) ([]byte, error) {
			rpc := raft.RPC{Command: &raft.InstallSnapshotRequest{Size: int64(len(sent))}, Reader: link(bytes.NewReader(sent))}
			new(guardedTransport).watchArrival(&rpc)
			return io.ReadAll(rpc.Reader)
		}
		if got, err := receive(content); err != nil || !bytes.Equal(got, content) {
			t.Fatalf("%d of %d bytes arrived: %v", len(got), len(content), err)
		}
		for at := range content {
			if _, err := receive(withBitFlipped(content, at)); !errors.Is(err, errArrivedDamaged) {
				t.Fatalf("a flipped bit at byte %d: %v", at, err)
			}
		}
	}
}

func TestLongChecksLogTheirProgressEveryFiveSeconds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var said strings.Builder
		log := hclog.New(&hclog.LoggerOptions{Output: &said, DisableTime: true})
		ofLog, ofSnapshot := reportLogCheck(log), &byteCounter{log: log, doing: "checking a snapshot"}
		for second := range uint64(9) {
			ofLog(second, 9)
			_, _ = ofSnapshot.Write(make([]byte, 10))
			time.Sleep(time.Second)
		}
		if want := "[INFO]  checking the log: segments=5 of=9\n[INFO]  checking a snapshot: bytes=60\n"; said.String() != want {
			t.Errorf("the log has %q, want %q", &said, want)
		}
	})
}
