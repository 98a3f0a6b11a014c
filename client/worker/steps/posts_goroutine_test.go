package steps

import (
	"runtime/debug"
	"strings"
	"testing"
)

func TestAGoroutineGetsTheNumberThatItsOwnTraceHas(t *testing.T) {
	if got, want := goroutineID(), strings.Fields(string(debug.Stack()))[1]; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
