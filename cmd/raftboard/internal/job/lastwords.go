package job

import (
	"slices"
	"strings"

	"raftboard/fsm/state"
)

const (
	// reasonBytes leaves room in a reason for the exit status, and for what the board puts in front
	// when it parks the item. The board would cut the end, which matters most.
	reasonBytes = state.MaxText - 80
	// tailBytes is far more than a reason shows, so that a secret which reaches into the reason is still whole.
	tailBytes = 16 << 10
)

// Mask hides the secrets in a text. It must see the text before that is cut or reworded. A nil one hides nothing.
type Mask func(string) string

func (m Mask) apply(text string) string {
	if m == nil || text == "" {
		return text
	}
	return m(text)
}

// tail keeps the end of a stream.
type tail []byte

func (t *tail) Write(p []byte) (int, error) {
	if len(*t) > 2*tailBytes {
		*t = append((*t)[:0], (*t)[len(*t)-tailBytes:]...)
	}
	*t = append(*t, p[max(0, len(p)-tailBytes):]...)
	return len(p), nil
}

// words puts the end on one line that is safe to show. Of a progress bar it keeps the last state.
func (t tail) words(mask Mask) string {
	var lines []string
	for line := range strings.Lines(mask.apply(string(t[max(0, len(t)-tailBytes):]))) {
		for _, drawn := range slices.Backward(strings.Split(line, "\r")) {
			if drawn = strings.TrimSpace(string(appendLine(nil, []byte(drawn)))); drawn != "" {
				lines = append(lines, drawn)
				break
			}
		}
	}
	return strings.Join(lines, " | ")
}

// addLastWords gives the error of Process.Wait the ends of both streams, because either may hold the cause.
func addLastWords(ending error, stdout, stderr tail, mask Mask) {
	switch e := ending.(type) {
	case *ExitError:
		e.Output = shareRoom(stdout.words(mask), stderr.words(mask), reasonBytes)
	case *StoppedError:
		e.Output = shareRoom(stdout.words(mask), stderr.words(mask), reasonBytes-len("its time limit of 23h59m59s"))
	}
}

func shareRoom(stdout, stderr string, room int) string {
	if stdout == "" || stderr == "" {
		return lastBytes(stderr+stdout, room)
	}
	const between = " | stdout: "
	room -= len(between)
	stdout = lastBytes(stdout, max(room/2, room-len(stderr)))
	return lastBytes(stderr, room-len(stdout)) + between + stdout
}

func lastBytes(text string, n int) string {
	if extra := len(text) - n; extra > 0 {
		return "…" + strings.ToValidUTF8(text[extra+len("…"):], "")
	}
	return text
}
