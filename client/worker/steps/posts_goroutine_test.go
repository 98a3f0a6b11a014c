package steps

import (
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"testing"
)

func TestAGoroutineGetsTheNumberThatItsOwnTraceHas(t *testing.T) {
	if got, want := callingGoroutine().id, strings.Fields(string(debug.Stack()))[1]; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAGoroutineFindsItsLabelAmongThoseOfTheUser(t *testing.T) {
	setLabel(pprof.WithLabels(t.Context(), pprof.Labels("a", "x, y", "z", "1")), "ABC")
	if got := callingGoroutine().label; got != "ABC" {
		t.Errorf("got %q", got)
	}
}
