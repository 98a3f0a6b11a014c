package backups

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

const replacedName = ".raftboard-n1-1a2b3c4d.replaced"

// order asks for the replacement of all backups so far, and returns its point.
func (m *machine) order() uint64 {
	check(m.t, m.CatchUp(m.t.Context()))
	m.replaceBefore.Store(m.fsm.Applied())
	return m.fsm.Applied()
}

func (m *machine) olderThan(point uint64) int {
	return len(slices.DeleteFunc(m.schedule.State().Indexes, func(index uint64) bool { return index >= point }))
}

func (m *machine) plant(name string) {
	path := filepath.Join(m.dir, name)
	check(m.t, os.MkdirAll(filepath.Dir(path), 0o700))
	check(m.t, os.WriteFile(path, []byte("erased text"), 0o600))
}

func (m *machine) wantReplaced(point uint64, others ...string) {
	m.t.Helper()
	state := m.schedule.State()
	want := slices.Sorted(slices.Values(append(others, replacedName, state.NewestFile)))
	if !slices.Equal(m.names(), want) || len(state.Indexes) != 1 || state.Indexes[0] < point || state.Failure != "" {
		m.t.Fatalf("the directory holds %v, want %v; the state is %v", m.names(), want, state)
	}
}

func TestAReplacementRemovesEveryOlderFileOfThisNodeAndNoOther(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.compress = true
		m.restart()
		pass(every - time.Hour)
		m.compress = false // the schedule then leaves the compressed file alone
		m.restart()
		pass(every + time.Minute)
		const ofAnother = "raftboard-20000101T000000Z-n1-b-1a2b3c4d.snap"
		attached := filepath.Join("files", "n1-1a2b3c4d")
		for _, name := range []string{ofAnother, nameOf("01T0100") + damagedSuffix, tempName("n1-1a2b3c4d-file"), filepath.Join(attached, strings.Repeat("a", 64))} {
			m.plant(name)
		}
		pass(lookEvery)
		point := m.order()
		if older := m.olderThan(point); older != 4 {
			t.Errorf("the state names %d older files among %v", older, m.names())
		}
		pass(2 * time.Second)
		m.wantReplaced(point, ofAnother, "files")
		if left, _ := os.ReadDir(filepath.Join(m.dir, attached)); len(left) > 0 || m.schedule.State().Files != 1 {
			t.Errorf("the attached files %v are left; the state is %v", left, m.schedule.State())
		}
		// It happens once: a file that is brought back later stays, also across a restart.
		m.plant(nameOf("01T0100") + ".gz")
		m.restart()
		pass(time.Hour)
		if len(m.names()) != 5 || m.olderThan(point) > 0 || m.schedule.Failures() > 0 {
			t.Errorf("the directory holds %v, and the state is %v", m.names(), m.schedule.State())
		}
	})
}

func TestOlderBackupsStayUntilTheNewOneIsVerified(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.restart()
		pass(every + time.Minute)
		m.stop()
		point := m.order() // while the node is down
		m.writeThrough(func(io.Writer, []byte) (int, error) { return 0, syscall.EIO })
		m.restart()
		pass(time.Minute)
		m.writeThrough(func(file io.Writer, b []byte) (int, error) { return file.Write(make([]byte, len(b))) })
		pass(10 * time.Minute)
		m.want("01T0000", "01T0600")
		if m.wantState("01T0600", "did not pass its check"); m.olderThan(point) < 2 {
			t.Errorf("the state is %v", m.schedule.State())
		}
		m.disk.Store(nil)
		pass(longestRetry)
		m.wantReplaced(point)
	})
}

// A renamed backup holds the replacement up here, and the new one is damaged meanwhile.
func TestOlderBackupsStayIfTheNewOneCannotBeReadAnyMore(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.restart()
		older := filepath.Join(m.dir, nameOf("01T0000"))
		check(t, os.Rename(older, older+".keep"))
		point := m.order()
		pass(time.Hour + time.Second/2)
		m.plant(m.schedule.State().NewestFile)
		check(t, os.Rename(older+".keep", older))
		m.writeThrough(func(io.Writer, []byte) (int, error) { return 0, syscall.EIO })
		pass(time.Hour)
		if _, err := os.Stat(older); err != nil {
			t.Fatalf("the directory holds %v", m.names())
		}
		m.disk.Store(nil)
		pass(longestRetry)
		m.wantReplaced(point)
	})
}

func TestAnOlderBackupThatStaysIsNamedAndCausesNoFurtherBackups(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.restart()
		kept := filepath.Join(m.dir, nameOf("01T0000")+".keep")
		check(t, os.Link(filepath.Join(m.dir, nameOf("01T0000")), kept))
		point := m.order()
		pass(time.Hour)
		if state := m.schedule.State(); len(m.names()) != 2 || m.olderThan(point) != 1 || !strings.Contains(state.Failure, kept) {
			t.Fatalf("the directory holds %v, and the state is %v", m.names(), state)
		}
		check(t, os.Remove(kept))
		pass(lookEvery)
		m.wantReplaced(point)
	})
}

func TestABackupCountsWhileItIsWritten(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		written := make(chan struct{})
		m.writeThrough(func(file io.Writer, b []byte) (int, error) { <-written; return file.Write(b) })
		m.restart()
		point := m.order()
		if pass(time.Minute); m.olderThan(point) != 1 {
			t.Errorf("the state is %v", m.schedule.State())
		}
		close(written)
		pass(2 * time.Second)
		m.wantReplaced(point)
	})
}

func TestANodeReplacesTheBackupsOfAnEarlierSchedule(t *testing.T) {
	for name, change := range map[string]func(*machine){
		"off":       func(m *machine) { m.isOff = true },
		"elsewhere": func(m *machine) { m.formerDir, m.dir = m.dir, m.t.TempDir() },
	} {
		t.Run(name, func(t *testing.T) {
			onMachine(t, func(t *testing.T, m *machine) {
				m.restart()
				pass(every + time.Minute)
				change(m)
				m.restart()
				pass(time.Hour)
				point := m.order()
				if m.olderThan(point) < 2 {
					t.Errorf("the state is %v", m.schedule.State())
				}
				pass(2 * time.Second)
				m.wantReplaced(point)
				if left, _ := os.ReadDir(m.formerDir); len(left) > 0 {
					t.Errorf("the former directory still holds %v", left)
				}
				if pass(2 * every); m.isOff {
					m.wantReplaced(point)
				}
			})
		})
	}
}
