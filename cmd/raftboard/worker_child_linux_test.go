//go:build medium || long

package main

import "testing"

func TestTheChildOfRunHasNoTerminalThatCouldSuspendIt(t *testing.T) {
	t.Parallel()
	// A process that leads a new session has no controlling terminal, so opening /dev/tty fails.
	onOneNode(t).run("run", "--claim", "claims/a", "--", "sh", "-c", `read -r pid _ _ _ _ session tty _ < /proc/$$/stat; test $session = $pid -a $tty = 0`)
}
