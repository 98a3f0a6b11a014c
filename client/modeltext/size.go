package modeltext

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"raftboard/internal/lazyregexp"
)

// MaxAnswer is the most bytes of a tool's own text. Hosts cut an answer of more than 32,000 bytes, even inside
// a quoted block (see Fence). The difference is room for warnings and news.
const MaxAnswer = 28_000

// noteBytes is room for the line that says how to get the rest of an answer.
const noteBytes = 500

// Fit calls render with a smaller and smaller size, such as a number of rows, until the text fits in an answer or the size is down
// to least. The size cannot be computed in advance, because escaping makes some characters six times as long.
func Fit(size, least int, render func(size int) (string, error)) (string, error) {
	for {
		text, err := render(size)
		if err != nil || len(text) <= MaxAnswer || size <= least {
			return text, err
		}
		size = max(least, size*MaxAnswer/len(text)*9/10)
	}
}

// Shrink is Fit for a text whose parts have all been read.
func Shrink(size, least int, render func(size int) string) string {
	text, _ := Fit(size, least, func(size int) (string, error) { return render(size), nil }) // it fails only if render does
	return text
}

// FirstRows shortens a text with one quoted block. It keeps the first rows that fit in an answer together with a note, and at most
// maxRows. Each row begins with the string start, whose first character is a line break. It also returns how many rows it has kept,
// and how many there were in all.
func FirstRows(text, start string, maxRows int) (short string, kept, all int) {
	blocks := bodies(text)
	if len(blocks) == 0 {
		return text, 0, 0
	}
	from, to := blocks[0][0], blocks[0][1]
	rows := strings.Split(text[from:to], start)
	end := from + len(rows[0]) // rows[0] is no row, but the text before the first
	for _, row := range rows[1:min(len(rows), maxRows+1)] {
		if end+len(start)+len(row)+len(text)-to > MaxAnswer-noteBytes {
			break
		}
		end += len(start) + len(row)
		kept++
	}
	return text[:end] + text[to:], kept, len(rows) - 1
}

// SkipRows leaves out the first skip rows of a text that has the form which FirstRows takes.
func SkipRows(text, start string, skip int) string {
	blocks := bodies(text)
	if len(blocks) == 0 {
		return text
	}
	from, to := blocks[0][0], blocks[0][1]
	rows := strings.Split(text[from:to], start)
	return text[:from] + strings.Join(slices.Delete(rows, 1, min(skip+1, len(rows))), start) + text[to:]
}

// fenceTag is a constant: a line that opens or closes a quoted block. No text of an agent can look like it.
var fenceTag = lazyregexp.New(`(?m)^<(/?)(?:board_view|peer_file|peer_listing|peer_message)\b.*$`)

// bodies finds the bytes inside each quoted block, from the line break after its opening tag to that before its closing tag.
func bodies(text string) (spans [][2]int) {
	from := -1 // where the open block's body begins; -1 outside a block
	for _, tag := range fenceTag.FindAllStringSubmatchIndex(text, -1) {
		closes := tag[3] > tag[2] // the group has matched a slash
		if !closes {
			from = tag[1]
		} else if from >= 0 {
			spans = append(spans, [2]int{from, tag[0] - 1})
			from = -1
		}
	}
	return spans
}

// Clip is the last resort for an answer that its tool could not split into pages. It shortens the longest quoted blocks
// first, so that leases and next steps stay, and it leaves every quoted block closed.
func Clip(tool, text string) string {
	if len(text) <= MaxAnswer {
		return text
	}
	const room, mark = MaxAnswer - noteBytes, "\n[cut here]"
	spans, short := bodies(text), text
	// each is how many bytes one block may keep. It shrinks until the text fits.
	for each := room; len(short) > room && each > 0; each = each * 7 / 8 {
		short = text
		for _, s := range slices.Backward(spans) {
			if s[1]-s[0] > each+len(mark) {
				short = short[:runeStart(short, s[0]+each)] + mark + short[s[1]:]
			}
		}
	}
	// If the text outside the blocks is itself too long, cut off the end.
	if len(short) > room {
		end := runeStart(short, room)
		if line := strings.LastIndexByte(short[:end], '\n'); line > 0 {
			end = line
		}
		for _, s := range bodies(short) {
			if s[0] <= end && end <= s[1] { // leave out all of a quoted block that would stay open
				end = max(0, strings.LastIndexByte(short[:s[0]], '\n'))
			}
		}
		short = short[:end]
	}
	return fmt.Sprintf("%s\nThis answer was too long, so about %d bytes are left out. To see them, ask for less at a time: call %s",
		short, len(text)-len(short), readerOf(tool))
}

func runeStart(text string, at int) int {
	for at > 0 && at < len(text) && !utf8.RuneStart(text[at]) {
		at--
	}
	return at
}

// readerOf names the tool that reads what another one showed.
func readerOf(tool string) string {
	switch family, _, _ := strings.Cut(tool, "_"); {
	case tool == "bb_claim", tool == "bb_finish", tool == "bb_post", tool == "bb_steer":
		return "bb_claims"
	case tool == "phase_write", tool == "phase_resolve":
		return "phase_read"
	case tool == "bb_write", tool == "bb_append":
		return "bb_read"
	case family == "mem":
		return "mem_view"
	}
	return tool
}
