package main

import (
	"fmt"
	"regexp"
	"testing"

	boardpb "raftboard/fsm/pb"
)

// countDistinct counts the different matches of a pattern.
func countDistinct(pattern, text string) int {
	seen := map[string]bool{}
	for _, match := range regexp.MustCompile(pattern).FindAllString(text, -1) {
		seen[match] = true
	}
	return len(seen)
}

func TestPhaseListingsReadEveryPage(t *testing.T) {
	t.Parallel()
	b, run := commandsOnNewNode(t)
	for batch := range 16 {
		define := &boardpb.PhaseDefine{}
		for i := range 64 {
			define.Phases = append(define.Phases, &boardpb.PhaseSpec{Id: fmt.Sprint("stage", batch*64+i)})
		}
		if _, err := b.Do(t.Context(), &boardpb.Command{Op: &boardpb.Command_PhaseDefine{PhaseDefine: define}}); err != nil {
			t.Fatal(err)
		}
	}
	for _, line := range []string{"phase list", "phase export", "phase audit"} {
		out, said := run(0, "", line)
		if got := countDistinct(`stage\d+`, out); got != 1024 {
			t.Errorf("%s names %d of 1024 phases: %s", line, got, said)
		}
	}
}

func TestTraceSaysHowToGetItsNextPage(t *testing.T) {
	t.Parallel()
	b, run := commandsOnNewNode(t)
	run(0, "", "append facts/root 1")
	citing := &boardpb.Enqueue{}
	for i := range 250 {
		citing.Items = append(citing.Items, &boardpb.Item{Key: fmt.Sprint("claims/", i), Value: []byte("1"), Cites: []string{"facts/root@1"}})
	}
	if _, err := b.Do(t.Context(), &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: citing}}); err != nil {
		t.Fatal(err)
	}
	first, said := run(0, "", "trace facts/root@1 --limit 200")
	after := regexp.MustCompile(`--after \S+`).FindString(first + said)
	if after == "" {
		t.Fatalf("the first page does not name --after: %s", said)
	}
	second, _ := run(0, "", "trace facts/root@1 "+after)
	if got := countDistinct(`claims/\d+@1`, first+second); got != 250 {
		t.Errorf("two pages name %d of 250 records", got)
	}
}
