package attemptinfo

import (
	"bytes"
	"math/rand/v2"
	"testing"

	boardpb "raftboard/fsm/pb"
)

func TestALogIsTheEndOfEachStreamHoweverItArrives(t *testing.T) {
	for _, largest := range []int{3, 500, 50_000} {
		source := rand.NewChaCha8([32]byte{})
		dice, printed := rand.New(source), map[bool][]byte{}
		var log []*boardpb.Output
		for range 600 {
			stdout, data := dice.IntN(2) == 0, make([]byte, 1+dice.IntN(largest))
			_, _ = source.Read(data)
			from := max(0, len(printed[stdout])-dice.IntN(5)) // it repeats a little
			printed[stdout] = append(printed[stdout], data...)
			log = AppendLog(log, &boardpb.Output{Stdout: stdout, Offset: uint64(from), Data: printed[stdout][from:]})
		}
		for stdout, all := range printed {
			got := joined(LogStream(log, stdout))
			if want := all[max(0, len(all)-boardpb.LogTailBytes):]; len(got) != 1 || !bytes.Equal(got[0].Data, want) || len(log) > boardpb.MaxLogPieces {
				t.Errorf("pieces of up to %d bytes: the log has %d, and its stream starts at %d of %d", largest, len(log), got[0].Offset, len(all))
			}
		}
	}
}

func TestCleanLeavesOnlyText(t *testing.T) {
	for printed, want := range map[string]string{
		"\x1b[1;31mred\x1b[0m\tü\r\n":     "red\tü\n",
		"\x1b]0;title\a\x1b]52;c;x\x1b\\": "",
		"10%\r50%\r100%\nnext\r":          "100%\nnext",
		"\x00\xff\a\b\x7f\x1b":            `\x00\xff\x07\x08\x7f\x1b`,
		"\u009b2J\u202e":                  `\u009b2J\u202e`,
	} {
		if got := PlainText([]byte(printed)); got != want {
			t.Errorf("%q: got %q, want %q", printed, got, want)
		}
	}
}
