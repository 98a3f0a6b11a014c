package backups

import (
	"context"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"raftboard/fsm"
	"raftboard/internal/platform"
	"raftboard/transport/filearchive"
	wirepb "raftboard/transport/pb"
)

const (
	every     = 6 * time.Hour
	clusterID = "1a2b3c4d-0000-4000-8000-000000000000"
	noRoom    = math.MaxUint64 / 2
)

// machine runs a schedule over a state machine, without Raft, so that weeks pass quickly. Its clock starts at
// 2000-01-01T00:00:00Z.
type machine struct {
	t             *testing.T
	fsm           *fsm.FSM
	dir           string
	name, cluster string
	keep          int
	compress      bool
	fingerprint   string
	isOff         bool
	formerDir     string
	schedule      *Schedule
	stop          func()

	skew          atomic.Int64 // of the wall clock
	required      atomic.Uint64
	stateBytes    atomic.Uint64
	replaceBefore atomic.Uint64
	disk          atomic.Pointer[func(io.Writer) io.Writer] // stands between the snapshot and its file
}

func newMachine(t *testing.T) *machine {
	return &machine{t: t, fsm: fsm.New(fsm.Options{}), dir: t.TempDir(), name: "n1", cluster: clusterID, keep: 3, stop: func() {}}
}

func onMachine(t *testing.T, test func(t *testing.T, m *machine)) {
	synctest.Test(t, func(t *testing.T) { test(t, newMachine(t)) })
}

func (m *machine) restart() {
	m.stop()
	ctx, cancel := context.WithCancel(m.t.Context())
	var running sync.WaitGroup
	m.schedule = &Schedule{Every: every, Keep: m.keep, Compress: m.compress, Fingerprint: m.fingerprint, Dir: m.dir, Logger: hclog.NewNullLogger()}
	m.schedule.FormerDir = m.formerDir
	if m.isOff {
		m.schedule.Every, m.schedule.Keep = 0, 0
	}
	running.Go(func() { m.schedule.Run(ctx, m, m.name, m.cluster) })
	m.stop = func() { cancel(); running.Wait() }
	m.t.Cleanup(m.stop)
	synctest.Wait()
}

func (m *machine) CatchUp(context.Context) error {
	m.fsm.ApplyBatch([]*raft.Log{{Index: m.fsm.Applied() + 1, Term: 1, Type: raft.LogConfiguration}})
	return nil
}

type sink struct {
	raft.DiscardSnapshotSink
	w io.Writer
}

func (s *sink) Write(b []byte) (int, error) { return s.w.Write(b) }

func (m *machine) WriteSnapshot(w io.Writer) error {
	if disk := m.disk.Load(); disk != nil {
		w = (*disk)(w)
	}
	snapshot, err := m.fsm.Snapshot()
	if err != nil {
		return err
	}
	return snapshot.Persist(&sink{w: w})
}

func (m *machine) StateBytes() uint64    { return m.stateBytes.Load() }
func (m *machine) RequiredSpace() uint64 { return m.required.Load() }
func (m *machine) Applied() uint64       { return m.fsm.Applied() }
func (m *machine) ReplaceBefore() uint64 { return m.replaceBefore.Load() }
func (m *machine) Wall() time.Time       { return time.Now().Add(time.Duration(m.skew.Load())) }

// The tests of package attachments have backups with files.
func (m *machine) HasOwnFiles() bool { return false }

func (m *machine) FilesForBackup(context.Context) filearchive.Source {
	return func(io.Writer, string, uint64) error { return errors.New("a copy has begun") }
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

func (m *machine) writeThrough(write func(file io.Writer, b []byte) (int, error)) {
	m.disk.Store(new(func(file io.Writer) io.Writer {
		return writerFunc(func(b []byte) (int, error) { return write(file, b) })
	}))
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// nameOf is the name of a backup of n1 in January 2000, from its day and time.
func nameOf(stamp string) string { return "raftboard-200001" + stamp + "00Z-n1-1a2b3c4d.snap" }

func (m *machine) names() (names []string) {
	entries, err := os.ReadDir(m.dir)
	check(m.t, err)
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

// want checks all that the directory holds.
func (m *machine) want(stamps ...string) {
	m.t.Helper()
	var want []string
	for _, stamp := range stamps {
		want = append(want, nameOf(stamp))
	}
	if got := m.names(); !slices.Equal(got, want) {
		m.t.Fatalf("the directory holds %v, want %v", got, want)
	}
}

func (m *machine) wantState(newest, failure string) *wirepb.BackupState {
	m.t.Helper()
	state := m.schedule.State()
	if state.NewestFile != nameOf(newest) || !strings.Contains(state.Failure, failure) || failure == "" && state.Failure != "" {
		m.t.Fatalf("the state is %v, want the newest from %s and the failure %q", state, newest, failure)
	}
	return state
}

func TestTheScheduleHoldsForAWeekAndKeepsTheNewestFiles(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.dir = filepath.Join(m.dir, "made")
		m.restart()
		m.want("01T0000")
		pass(7 * 24 * time.Hour)
		m.want("07T1200", "07T1800", "08T0000")
		state := m.wantState("08T0000", "")
		file, err := os.Stat(filepath.Join(m.dir, state.NewestFile))
		check(t, err)
		dir, err := os.Stat(m.dir)
		check(t, err)
		hasModes := runtime.GOOS != "windows"
		if hasModes && (file.Mode() != 0o600 || dir.Mode().Perm() != 0o700) {
			t.Errorf("the file has the mode %v, and the directory %v", file.Mode(), dir.Mode())
		}
		if state.Files != 3 || state.NewestBytes != uint64(file.Size()) || state.NewestWallMs != time.Now().UnixMilli() || m.schedule.Failures() != 0 {
			t.Errorf("the state is %v after %d failures", state, m.schedule.Failures())
		}
	})
}

func TestRestartsNeitherSkipNorRepeatABackup(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		for range 7 {
			m.restart()
			pass(time.Hour)
		}
		m.want("01T0000", "01T0600")
		m.stop()
		check(t, os.WriteFile(m.schedule.tempPath(), []byte("a crash left this"), 0o600))
		m.restart()
		m.want("01T0000", "01T0600")
		m.wantState("01T0600", "")

		m.stop()
		pass(24 * time.Hour)
		m.restart()
		m.want("01T0000", "01T0600", "02T0700")
	})
}

func TestADamagedFileDoesNotCountAndIsSetAside(t *testing.T) {
	for name, damage := range map[string]func([]byte) []byte{
		"empty":       func([]byte) []byte { return nil },
		"cut":         func(b []byte) []byte { return b[:len(b)-1] },
		"changed bit": func(b []byte) []byte { b[len(b)-1] ^= 1; return b },
	} {
		t.Run(name, func(t *testing.T) {
			onMachine(t, func(t *testing.T, m *machine) {
				m.restart()
				pass(every + time.Hour)
				path := filepath.Join(m.dir, nameOf("01T0600"))
				content, err := os.ReadFile(path)
				check(t, err)
				check(t, os.WriteFile(path, damage(content), 0o600))
				m.keep = 2
				m.restart()
				check(t, os.Remove(path+".damaged"))
				m.want("01T0000", "01T0700")
				if got := m.schedule.Failures(); got != 1 {
					t.Errorf("%d failures were counted", got)
				}
			})
		})
	}
}

func TestAFileThatFailsItsCheckReplacesNothing(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.keep = 1
		m.restart()
		m.writeThrough(func(file io.Writer, b []byte) (int, error) {
			b[len(b)-1] ^= 1
			return file.Write(b)
		})
		pass(every)
		m.want("01T0000")
		m.wantState("01T0000", "checksum does not match")
		m.disk.Store(nil)
		pass(firstRetry)
		if names, state := m.names(), m.schedule.State(); state.Failure != "" || !slices.Equal(names, []string{"raftboard-20000101T060005Z-n1-1a2b3c4d.snap"}) {
			t.Errorf("the retry left %v and the state %v", names, state)
		}
	})
}

func TestRetentionSparesTheFilesOfOthers(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		for _, other := range [][2]string{{"n2", clusterID}, {"a-n1", clusterID}, {"n1", "f" + clusterID[1:]}, {"n1", clusterID + ".r946684800000"}} {
			m.name, m.cluster = other[0], other[1]
			m.restart()
		}
		for _, name := range []string{"by-hand.snap", nameOf("01T0000") + ".copy", "raftboard-n2-1a2b3c4d.tmp"} {
			check(t, os.WriteFile(filepath.Join(m.dir, name), nil, 0o600))
		}
		others := m.names()
		if len(others) != 7 {
			t.Fatalf("the others left %v", others)
		}
		m.name, m.cluster, m.keep = "n1", clusterID, 1
		m.restart()
		pass(2 * every)
		for _, name := range others {
			check(t, os.Remove(filepath.Join(m.dir, name)))
		}
		m.want("01T1200")
	})
}

func TestAWrongClockNeitherStopsBackupsNorCostsTheNewest(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.keep = 2
		m.skew.Store(int64(20 * 24 * time.Hour))
		m.restart()
		pass(every)
		m.want("21T0000", "21T0600")

		m.skew.Store(int64(10 * 24 * time.Hour)) // while it runs
		pass(lookEvery)
		m.want("11T0601", "21T0600")

		m.stop()
		m.skew.Store(0) // while it is down
		m.restart()
		m.want("01T0601", "11T0601")
		m.restart()
		m.wantState("01T0601", "")

		pass(2 * time.Hour)
		m.skew.Store(int64(-time.Hour)) // by less than the age of the newest
		pass(4 * time.Hour)
		m.want("01T0601", "01T1101")

		m.skew.Store(int64(24 * time.Hour)) // forwards, as after a suspend
		pass(lookEvery)
		m.want("01T1101", "02T1202")
	})
}

func TestABackupLeavesTheNodeRoomForWrites(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.restart()
		pass(2 * every)
		m.required.Store(noRoom)
		pass(every + time.Hour)
		m.want("01T0000", "01T0600", "01T1200")
		m.wantState("01T1200", "lower --backup-keep")
		if got := m.schedule.Failures(); got < 12 || got > 20 {
			t.Errorf("%d attempts failed in an hour", got)
		}

		m.keep = 1 // the advice works although no new backup fits
		m.restart()
		m.want("01T1200")

		// The room runs out while the file is written.
		m.stop()
		m.required.Store(0)
		m.writeThrough(func(file io.Writer, b []byte) (int, error) {
			m.required.Store(noRoom)
			if n, err := file.Write(make([]byte, syncEveryBytes)); err != nil {
				return n, err
			}
			return file.Write(b)
		})
		m.restart()
		m.want("01T1200")
		m.wantState("01T1200", "there is no room")
	})
}

func TestAttachedFilesThatDoNotAllFitLeaveTheRoomAlone(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.restart()
		m.stop()
		free, err := platform.DiskFree(m.dir)
		check(t, err)
		check(t, m.schedule.writeList(nameOf("01T0000"), filearchive.Sizes{"a": free / 2, "b": free / 2, "c": free / 2}))
		m.restart()
		m.wantState("01T0000", "not all attached files: there is no room")
	})
}

func TestABackupThatSomebodyDeletedIsReplaced(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.restart()
		check(t, os.RemoveAll(m.dir))
		pass(lookEvery)
		m.want("01T0001")
	})
}

func TestASlowBackupIsOverdueAndEndsWithTheNode(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.restart()
		m.writeThrough(func(file io.Writer, b []byte) (int, error) {
			for i := range b {
				time.Sleep(time.Minute)
				if _, err := file.Write(b[i : i+1]); err != nil {
					return i, err
				}
			}
			return len(b), nil
		})
		pass(every + overdueAfter)
		m.wantState("01T0000", "")
		pass(time.Second)
		m.wantState("01T0000", "overdue")
		began := time.Now()
		if m.stop(); time.Since(began) > time.Minute {
			t.Errorf("it went on writing for %v", time.Since(began))
		}
		m.want("01T0000")
		m.wantState("01T0000", "")
	})
}

func TestABackupComesEarlyWhenTheDataHasDoubledAndNoOldOneWouldGo(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.restart()
		for _, size := range []uint64{100, 200, 201, 1000} {
			m.stateBytes.Store(size)
			pass(10 * time.Minute)
		}
		m.want("01T0000", "01T0001", "01T0021")
	})
}

func TestACopyOfADataDirectoryRemovesNoBackupOfItsOriginal(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.fingerprint = "original"
		m.restart()
		pass(2 * every)
		before := m.names()
		m.fingerprint = "copy"
		m.restart()
		pass(10 * every)
		after := m.names()
		for _, name := range before {
			if !slices.Contains(after, name) {
				t.Errorf("the copy has removed %s", name)
			}
		}
		if len(after) != len(before)+m.keep {
			t.Errorf("the directory has %q", after)
		}
	})
}
