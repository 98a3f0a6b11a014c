package job

import (
	"slices"
	"strings"

	"raftboard/client/worker/joblog"
	"raftboard/fsm/attemptinfo"
	"raftboard/fsm/state"
)

// This file turns the end of a command's output into the reason of its failure: one short line without secrets.

const (
	// reasonBytes leaves room in a reason for the exit status, and for what the board puts in front
	// when it parks the item. The board would cut the end, which matters most.
	reasonBytes = state.MaxText - 80
	// tailBytes is how much of a stream's end is kept. It is far more than a reason shows, so that a secret whose end falls into the
	// reason is still whole when Mask looks for it.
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
type tail struct {
	end  []byte
	bars joblog.RedrawFilter // drops the old states of progress bars, and passes the rest to add
}

func (t *tail) Write(p []byte) (int, error) {
	t.bars.Write(p, t.add)
	return len(p), nil
}

// add appends to t.end. It cuts t.end back only at twice tailBytes, so that it seldom copies.
func (t *tail) add(p []byte) {
	if len(t.end) > 2*tailBytes {
		t.end = append(t.end[:0], t.end[len(t.end)-tailBytes:]...)
	}
	t.end = append(t.end, p[max(0, len(p)-tailBytes):]...)
}

// words returns the end of the stream as one line that is safe to show. Of a progress bar it keeps the last state.
func (t *tail) words(mask Mask) string {
	t.add(t.bars.Flush())
	var lines []string
	masked := mask.apply(string(t.end[max(0, len(t.end)-tailBytes):]))
	for _, line := range shortenStackTraces(masked) {
		// Each \r draws the line anew. Keep the last drawing that is not blank once appendLine has removed the terminal codes.
		for _, drawn := range slices.Backward(strings.Split(line, "\r")) {
			if drawn = strings.TrimSpace(string(appendLine(nil, []byte(drawn)))); drawn != "" {
				lines = append(lines, drawn)
				break
			}
		}
	}
	return attemptinfo.JoinReason(lines)
}

// addLastWords gives the error of Process.Wait the ends of both streams, because either may hold the cause.
func addLastWords(ending error, stdout, stderr tail, log Log) {
	switch e := ending.(type) {
	case *ExitError:
		words := log.quote(stdout, stderr)
		e.Output = shareRoom(words[0], words[1], reasonBytes)
	case *StoppedError: // its message also names the time limit, so leave room for that
		words := log.quote(stdout, stderr)
		e.Output = shareRoom(words[0], words[1], reasonBytes-len("its time limit of 23h59m59s"))
	}
}

// shareRoom joins the ends of both streams in at most room bytes. Each gets half of the room, plus what the other leaves unused.
func shareRoom(stdout, stderr string, room int) string {
	if stdout == "" || stderr == "" {
		return errorAndEnd(stderr+stdout, room)
	}
	room -= len(attemptinfo.BetweenStreams)
	stdout = errorAndEnd(stdout, max(room/2, room-len(stderr)))
	return errorAndEnd(stderr, room-len(stdout)) + attemptinfo.BetweenStreams + stdout
}

// errorAndEnd shortens an output to its end. If that loses the line which names the error, as a long stack would, that line goes
// in front.
func errorAndEnd(output string, room int) string {
	end, named := lastBytes(output, room), attemptinfo.NamedError(output)
	if named == "" || named == attemptinfo.NamedError(end) {
		return end
	}
	// A line that is too long keeps its start, which has the kind of the error.
	if most := room * 3 / 4; len(named) > most {
		named = strings.ToValidUTF8(named[:most], "")
	}
	named += attemptinfo.StreamSeparator(output)
	return named + lastBytes(output, room-len(named))
}

func lastBytes(text string, n int) string {
	if extra := len(text) - n; extra > 0 {
		return "…" + strings.ToValidUTF8(text[extra+len("…"):], "")
	}
	return text
}
