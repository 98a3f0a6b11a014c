package query

import (
	"strings"
	"testing"

	"raftboard/fsm/attemptinfo"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func TestAFollowerReadsTheSameTextWhereverReportsCutIt(t *testing.T) {
	for printed, want := range map[string]string{
		"\x1b[32m日本語\x1b[0m\r\n\x1b]0;title\x1b\\end\xe6": "日本語\nend\\xe6",
		"1\r2\r3\n": "1\n2\n3\n",
	} {
		log, q := &boardpb.AttemptLog{}, &wirepb.LogsQuery{}
		var got strings.Builder
		for i := range uint64(len(printed)) {
			log.Output = attemptinfo.AppendLog(log.Output, &boardpb.Output{Offset: i, Data: []byte{printed[i]}}, &boardpb.Output{Stdout: true, Offset: i, Data: []byte(".")})
			log.StderrBytes, log.StdoutBytes = i+1, i+1
			out := &wirepb.LogsAnswer{More: int(i+1) < len(printed)}
			addPieces(out, q, log)
			q.FromStdout, q.FromStderr = out.NextStdout, out.NextStderr
			for _, piece := range out.Pieces {
				if piece.Dropped > 0 {
					t.Errorf("%q: %v", printed, piece)
				}
				if !piece.Stdout {
					got.WriteString(piece.Text)
				}
			}
		}
		if got.String() != want {
			t.Errorf("%q: got %q, want %q", printed, got.String(), want)
		}
	}
}
