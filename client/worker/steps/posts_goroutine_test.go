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

func TestOnlyAGoroutineWithoutTheJobsLabelNamesTheRunningSteps(t *testing.T) {
	for setting, want := range map[string]string{"tracebacklabels=1": "", "tracebacklabels=0": "inner outer"} {
		t.Setenv("GODEBUG", setting)
		var counter PostCounter
		_, leaveJob := EnterJob(t.Context())
		begin, during := make(chan struct{}), make(chan []string)
		go func() {
			<-begin
			during <- counter.During(t.Context())
		}()
		leaveOuter, leaveInner := counter.EnterStep(t.Context(), "outer"), counter.EnterStep(t.Context(), "inner")
		close(begin)
		if got := strings.Join(<-during, " "); got != want {
			t.Errorf("with %s: got %q, want %q", setting, got, want)
		}
		leaveInner()
		leaveOuter()
		leaveJob()
	}
}
