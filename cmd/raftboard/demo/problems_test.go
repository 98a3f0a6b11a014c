//go:build medium || long

package demo

import (
	"strings"
	"testing"
)

func TestAReportSaysThatItLeftProblemsOut(t *testing.T) {
	var r Report
	for i := range 2 * maxProblems {
		r.problem("item %d was lost", i)
	}
	if len(r.Problems) != maxProblems+1 || !strings.Contains(r.Problems[maxProblems], "more problems") {
		t.Errorf("got %q", r.Problems)
	}
}
