package data

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/fsm/state"
)

func TestOutputBecomesAValueOrIsRefused(t *testing.T) {
	const refused = ""
	for _, c := range []struct {
		input, output string
		text          bool
		want          string
	}{
		{"1", "\ufeff2\r\n", false, "2"},
		{"1", "\xff\xfe2\x00\r\x00\n\x00", false, "2"},
		{"[]", "[\r\n  9007199254740993,\r\n  \"<\"\r\n]\r\n", false, `[9007199254740993,"<"]`},
		{"[]", "[" + strings.Repeat(" ", state.MaxValueBytes) + "]", false, "[]"},
		{"1", "2\n3\n", false, refused},
		{"1", "2,5\n", false, refused},
		{"{}", `{"a":`, false, refused},
		{"a", "\ufeff \r\n", true, refused},
		{"a", "caf\xe9\n", true, refused},
		{"a", "b\x00\n\x00", true, refused},
		{"a", strings.Repeat("b", state.MaxValueBytes), true, refused},
		{"a", "\ufeffb\r\n", true, `"b"`},
		{"41", "42\n", true, `"42"`},
		{"a\n", "b\n", true, `"b\n"`},
	} {
		got, err := valueOf([]byte(c.output), c.input, c.text)
		if string(got) != c.want || (err != nil) != (c.want == refused) {
			t.Errorf("%.40q became %.40q, %v; want %q", c.output, got, err, c.want)
		}
	}
}

func TestTextThatACommandPassesOnStaysAsItIs(t *testing.T) {
	for _, text := range []string{" a ", "a\n\n", "a\r", "a\r\nb\r\n", "\ufeffa", `"a"`, "null"} {
		if got, err := valueOf([]byte(withNewline(text)), text, true); textOf(got) != text {
			t.Errorf("%q became %s, %v", text, got, err)
		}
	}
}

func TestAWaitForATurnEndsAndSaysWhyItIsLong(t *testing.T) {
	path := filepath.Join(t.TempDir(), "turn")
	synctest.Test(t, func(t *testing.T) {
		comesAfter := func(want time.Duration) (leave func()) {
			t.Helper()
			var said atomic.Bool
			began := time.Now()
			leave, err := takeTurn(t.Context(), path, func() { said.Store(true) })
			if took := time.Since(began).Truncate(time.Second); err != nil || took != want || said.Load() != (want > quietWait) {
				t.Errorf("the turn came after %v, want %v; said so: %v; error: %v", took, want, said.Load(), err)
			}
			synctest.Wait()
			return leave
		}
		time.AfterFunc(20*time.Second, comesAfter(0))
		leaveLate := comesAfter(20 * time.Second)
		leave := comesAfter(longestTurn)
		leaveLate()
		if taken, _ := tryTurn(path); taken {
			t.Error("a command that had lost its turn ended that of another")
		}
		leave()

		// This is what a killed process leaves.
		if taken, err := tryTurn(path); !taken || os.Chtimes(path, time.Now(), time.Now()) != nil {
			t.Fatal("the last turn has not ended:", err)
		}
		comesAfter(abandonedAfter)()

		if _, err := takeTurn(t.Context(), filepath.Join(path, "missing", "turn"), func() {}); err == nil {
			t.Error("got a turn without a temporary directory")
		}
	})
}
