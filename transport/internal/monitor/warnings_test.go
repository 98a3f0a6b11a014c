package monitor

import (
	"fmt"
	"strings"
	"testing"

	wirepb "raftboard/transport/pb"
)

func TestCapWarningsBeginAt80PercentAndCountTheBoardsLeftOut(t *testing.T) {
	boards := []*wirepb.BoardRow{{Name: "below", LiveBytes: 799, MaxBytes: 1000}, {Name: "closed", LiveBytes: 999, MaxBytes: 1000, ClosedRev: 7}}
	if got := capWarnings(boards); len(got) != 0 {
		t.Errorf("got %q, want no warning", got)
	}
	for i := range uint64(20) {
		boards = append(boards, &wirepb.BoardRow{Name: fmt.Sprint("b", i), LiveBytes: 800 + 10*i, MaxBytes: 1000})
	}
	got := capWarnings(boards)
	if len(got) != maxCapWarnings+1 || !strings.HasPrefix(got[0], "board b19 is 99 % full") || !strings.HasPrefix(got[maxCapWarnings], "20 boards in all") {
		t.Errorf("got %q", got)
	}
}
