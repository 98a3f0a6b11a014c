package keynames_test

import (
	"strings"
	"testing"

	"raftboard/client/keynames"
)

func TestWithinKeepsWhatBothPatternsMatch(t *testing.T) {
	for _, c := range []struct{ pattern, limits, want string }{
		{"a/*", "", "a/*"},
		{"a/**", "a/* b/* a/*", "a/*"},
		{"a/*", "a/**", "a/*"},
		{"**", "a/* b", "a/* b"},
		{"a/*/x", "a/red/**", "a/red/x"},
		{"a/*", "a/red* a/red/**", "a/red*"},
		{"a", "a/** ab", ""},
		{"a/x*", "a/y* a/*/z", ""},
		{"a/x*", "a/*y", "a/x*"},
	} {
		if got := strings.Join(keynames.Within(c.pattern, strings.Fields(c.limits)), " "); got != c.want {
			t.Errorf("%s within %s is %q, want %q", c.pattern, c.limits, got, c.want)
		}
	}
}
