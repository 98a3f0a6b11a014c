package cli

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func Num(n uint64) string { return strconv.FormatUint(n, 10) }

func OneLine(value []byte) string {
	return string(render.AppendJSON(nil, render.Raw(value), true))
}

// CountOf writes a number with its noun, as in "1 item" and "2 items".
func CountOf[N int | uint64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// Plain removes gRPC's wrapping from the text of a network error.
func Plain(text string) string {
	return regexp.MustCompile(`connection error: desc = "transport: Error while dialing: (?:dial tcp \S+: connect(?:ex)?: )?([^"]*)"`).ReplaceAllString(text, "$1")
}

// StatusLine returns the last line of an answer about shared files, which gives their status, or "". A refusal has one
// too.
func StatusLine(r *boardpb.Result) string {
	if r.GetFile().GetStatus() == nil {
		return ""
	}
	text := r.File.Text
	return text[strings.LastIndexByte(text, '\n')+1:]
}

func BoardTable(rows []*wirepb.BoardRow) *render.Table {
	t := &render.Table{Columns: render.Cols("BOARD", "REV", "KEYS", "SIZE", "STATE", "OLDEST REV", "+INCARNATION", "+MEMORY")}
	for _, b := range rows {
		oldest := Num(b.GetOldestRev())
		if b.GetOldestWhy() != "" {
			oldest += ": " + b.GetOldestWhy()
		}
		t.Row(b.GetName(), Num(b.GetRev()), Num(b.GetKeys()), render.Bytes(b.GetLiveBytes()), StateWord(b.GetClosedRev()), oldest, b.GetIncarnation(),
			render.Bytes(b.GetMemoryBytes()))
	}
	return t
}

// StateWord tells an open board from a closed one.
func StateWord(closedRev uint64) string {
	if closedRev > 0 {
		return fmt.Sprintf("closed at rev %d", closedRev)
	}
	return "open"
}
