package tracecontext

import (
	"strings"
	"testing"
)

func TestWhichParentsAreTaken(t *testing.T) {
	const rest = "-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	for parent, want := range map[string]bool{
		"00" + rest: true, "01" + rest: true, "cc" + rest + "-more": true,
		"": false, "00" + rest + "-more": false, "cc" + rest + "more": false, "ff" + rest: false, "0x" + rest: false,
		"00" + strings.ToUpper(rest): false, "00" + rest + "\n": false,
		"00-00000000000000000000000000000000-00f067aa0ba902b7-01": false,
		"00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01": false,
	} {
		got, _ := Normalize(parent, "")
		if IsParent(got) != want || want && got != ParentExample {
			t.Errorf("%q became %q; want it taken: %v", parent, got, want)
		}
	}
}

func TestAStateKeepsTheWholeMembersThatFit(t *testing.T) {
	long := "a=" + strings.Repeat("x", 250)
	for state, want := range map[string]string{
		"": "", StateExample: StateExample, " a=1 ,,\tt@sys=x y": "a=1,t@sys=x y",
		long + "," + long + "," + long: long + "," + long,
	} {
		if _, got := Normalize(ParentExample, state); got != want || !IsState(got) {
			t.Errorf("%q became %q, want %q", state, got, want)
		}
	}
	for _, state := range []string{"a", "a=", "A=1", "a=1=2", "a=1\r\nb: c", "a=é"} {
		if _, got := Normalize(ParentExample, state); IsState(got) {
			t.Errorf("%q was taken as %q", state, got)
		}
	}
}
