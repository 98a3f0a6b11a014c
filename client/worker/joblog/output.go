package joblog

import (
	"slices"

	"raftboard/fsm/attemptinfo"
	boardpb "raftboard/fsm/pb"
)

// output is the end of what an attempt has printed. New bytes wait in the raw buffer of their stream. Before a report,
// mask hides the secrets in them, and moves them to tail.
type output struct {
	stdout, stderr stream
	margin         int               // the length of the longest secret
	turns          []turn            // how the two streams alternate in the bytes that are not masked yet
	tail           []*boardpb.Output // masked
}

// stream is standard output or standard error. It has two kinds of offsets, because a mask is shorter than its secret.
type stream struct {
	// raw holds the last bytes that were printed. It begins early enough to show a secret that starts in the masked part and ends
	// after it.
	raw            []byte
	written, taken uint64 // how many bytes the job has printed, and how many of them are masked
	end, sent      uint64 // how many bytes there are after masking, and how many of them the board has
	midLine        bool
	bars           RedrawFilter // holds back the states of progress bars before they reach raw
}

// turn says how far one stream had got when the other went on.
type turn struct {
	stdout bool
	until  uint64
}

func (o *output) stream(stdout bool) *stream {
	if stdout {
		return &o.stdout
	}
	return &o.stderr
}

func (o *output) printed() bool { return o.stdout.written+o.stderr.written > 0 || o.holdsBars() }

func (o *output) holdsBars() bool { return o.stdout.bars.holds() || o.stderr.bars.holds() }

func (o *output) write(stdout bool, p []byte) {
	s := o.stream(stdout)
	s.written += uint64(len(p))
	s.midLine = p[len(p)-1] != '\n'
	// Only the last keep bytes are needed. raw may grow to twice that before the older bytes are dropped, which saves copying.
	keep := boardpb.LogTailBytes + o.margin + colorBytes
	if p = lastOf(p, keep); len(p) == keep || len(s.raw)+len(p) > 2*keep {
		s.raw = append(s.raw[:0], lastOf(s.raw, keep-len(p))...)
	}
	s.raw = append(s.raw, p...)
	if n := len(o.turns); n > 0 && o.turns[n-1].stdout == stdout {
		o.turns = o.turns[:n-1] // the same stream goes on, so the new turn replaces its last one
	} else if n == 2*boardpb.MaxLogPieces { // the oldest bytes lose their order, as on the board
		o.turns = slices.Delete(o.turns, 0, n/2)
	}
	o.turns = append(o.turns, turn{stdout, s.written})
}

func lastOf(p []byte, n int) []byte { return p[max(0, len(p)-n):] }

// mask moves new bytes to the tail. While more may come, it leaves those that could be the start of a secret.
func (o *output) mask(list Secrets, more bool) {
	if o.stdout.taken == o.stdout.written && o.stderr.taken == o.stderr.written {
		return
	}
	o.margin = list.longest()
	stdoutText := list.Scan(string(o.stdout.raw), more)
	stderrText := list.Scan(string(o.stderr.raw), more)
	var pieces []*boardpb.Output
	// The two added turns take whatever the recorded turns leave of each stream.
	for _, t := range append(o.turns, turn{stdout: true, until: o.stdout.written}, turn{stdout: false, until: o.stderr.written}) {
		s, text := o.stream(t.stdout), stderrText
		if t.stdout {
			text = stdoutText
		}
		start := s.written - uint64(len(s.raw)) // the offset of raw in the stream
		oldestForLog := s.written - min(s.written, boardpb.LogTailBytes)
		from := max(s.taken, oldestForLog)
		to := min(t.until, start+uint64(text.Settled)) // stop before a possible start of a secret
		if from < to {
			piece := &boardpb.Output{Stdout: t.stdout, Offset: s.end + from - s.taken, Data: text.masked(int(from-start), int(to-start))}
			pieces = append(pieces, piece)
			s.taken = to
			s.end = attemptinfo.OutputEnd(piece)
		}
	}
	o.tail = attemptinfo.AppendLog(o.tail, pieces...)
	o.turns = slices.DeleteFunc(o.turns, func(t turn) bool { return t.until <= o.stream(t.stdout).taken })
	// Keep enough raw bytes to find a secret that goes on in the next write. Color codes inside a secret make it longer.
	for _, s := range []*stream{&o.stdout, &o.stderr} {
		kept := lastOf(s.raw, 2*(o.margin+colorBytes))
		needsRoomForColors := more && slices.Contains(kept, '\x1b')
		if !needsRoomForColors {
			kept = lastOf(kept, 2*o.margin)
		}
		s.raw = slices.Clone(kept)
	}
}

// unsent is the part of the tail that the board lacks.
func (o *output) unsent(withStdout bool) (pieces []*boardpb.Output) {
	for _, piece := range o.tail {
		if piece = attemptinfo.OutputFrom(piece, o.stream(piece.Stdout).sent); len(piece.Data) > 0 && (withStdout || !piece.Stdout) {
			pieces = append(pieces, piece)
		}
	}
	return pieces
}

func sizeOf(pieces []*boardpb.Output) (bytes int) {
	for _, piece := range pieces {
		bytes += len(piece.Data)
	}
	return bytes
}

// oldest returns the first bytes of some pieces.
func oldest(pieces []*boardpb.Output, bytes int) (out []*boardpb.Output) {
	for _, piece := range pieces {
		if n := min(bytes, len(piece.Data)); n > 0 {
			out = append(out, &boardpb.Output{Stdout: piece.Stdout, Offset: piece.Offset, Data: piece.Data[:n]})
			bytes -= n
		}
	}
	return out
}

// newest keeps the end of each stream, up to the given number of bytes. With 0, its pieces are empty, and only say how far the
// streams have got.
func newest(pieces []*boardpb.Output, bytes int) (out []*boardpb.Output) {
	used := map[bool]int{} // how many bytes of each stream are in out; the key is the field Stdout
	for _, piece := range slices.Backward(pieces) {
		if before, seen := used[piece.Stdout]; !seen || before < bytes {
			n := min(bytes-before, len(piece.Data))
			out = append(out, attemptinfo.OutputFrom(piece, attemptinfo.OutputEnd(piece)-uint64(n)))
			used[piece.Stdout] = before + n
		}
	}
	slices.Reverse(out)
	return out
}
