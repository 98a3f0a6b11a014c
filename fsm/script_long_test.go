//go:build long

package fsm

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestScriptsRunTheSameOnOtherMachinesAndAfterEveryRestore(t *testing.T) {
	eachScript(t, func(t *testing.T, path, golden string) {
		s := run(t, golden, 1)
		if len(s.log) < longScript {
			other := run(t, golden, 2)
			if diff := cmp.Diff(strings.Split(s.out.String(), "\n"), strings.Split(other.out.String(), "\n")); diff != "" {
				t.Errorf("%s: other random bits change more than ids:\n%s", path, diff)
			}
		}
		s.sameOnASecondMachine(t)
		s.sameAfterARestoreAtEveryStep(t)
		everyBoardReplays(t, s.main.View())
	})
}
