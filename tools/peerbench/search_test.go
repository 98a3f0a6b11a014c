package main

import (
	"strings"
	"testing"
)

func TestSQLiteStemsAndIsSparedTheFunctionWords(t *testing.T) {
	opened, err := sqlite{t.TempDir()}.open(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	p := opened.(searcher)
	if err := p.add(t.Context(), corpus(strings.Repeat("the pool's owner deadlocked ", 100)), 0, 2*topHits); err != nil {
		t.Fatal(err)
	}
	for question, want := range map[string]int{"WHICH mutex deadlocks?": topHits, "WHERE IS THE mutex?": 0} {
		if got, err := p.find(t.Context(), question); got != want || err != nil {
			t.Errorf("%q has %d hits (%v), want %d", question, got, err, want)
		}
	}
	if err := opened.close(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestAWorkloadCanNameItsPeer(t *testing.T) {
	var names []string
	for _, r := range (options{workloads: []string{"set:earlier", search}, peers: peers(), callers: []int{64}}).plan() {
		names = append(names, r.name())
	}
	if got := strings.Join(names, " "); got != "search search-vs-earlier set-vs-earlier" {
		t.Error(got)
	}
}
