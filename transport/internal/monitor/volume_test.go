package monitor

import (
	"regexp"
	"strings"
	"testing"

	wirepb "raftboard/transport/pb"
)

func TestWarningsOfTheDiskBudgetNameTheBoardAndTheRemedy(t *testing.T) {
	boards := []*wirepb.BoardRow{{Name: "many", LiveBytes: 1, MemoryBytes: 9}, {Name: "large", LiveBytes: 9, MemoryBytes: 1}}
	nodes := []*wirepb.NodeState{{Name: "n2", Backups: &wirepb.BackupState{EveryMs: 1000}}}
	for _, c := range []struct {
		source             string
		budget, safe, used uint64
		want               string
	}{
		{"none", 0, 0, 500, "^$"},
		{"volume", 100, 100, 79, "^$"},
		{"volume", 100, 100, 80, "^the boards use 80 % of the disk budget.*board large.*node n2 a larger volume.*--backup-dir"},
		{"operator", 100, 200, 80, "disk_budget=SIZE`$"},
		{"operator", 100, 99, 0, "^an operator.*disk_budget=auto"},
		{"memory", 100, 10, 10, "^$"},
		{"memory", 100, 10, 11, "^note: the boards take.*larger volume"},
	} {
		d := &wirepb.DiskBudget{Source: c.source, BudgetBytes: c.budget, SafeBytes: c.safe, UsedBytes: c.used, SmallestNode: "n2"}
		lines := diskWarnings(d, boards, nodes)
		for _, note := range smallVolumeNotes(d, nodes) {
			lines = append(lines, "note: "+note)
		}
		if got := strings.Join(lines, "\n"); !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
