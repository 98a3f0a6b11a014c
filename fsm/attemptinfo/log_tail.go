package attemptinfo

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// OutputEnd is the offset behind a piece.
func OutputEnd(piece *boardpb.Output) uint64 { return piece.GetOffset() + uint64(len(piece.GetData())) }

// OutputFrom is the part of a piece from an offset on. It shares the data.
func OutputFrom(piece *boardpb.Output, offset uint64) *boardpb.Output {
	if offset <= piece.Offset {
		return piece
	}
	offset = min(offset, OutputEnd(piece))
	return &boardpb.Output{Stdout: piece.Stdout, Offset: offset, Data: piece.Data[offset-piece.Offset:]}
}

// AppendLog returns a log with more pieces, of which it keeps the last boardpb.LogTailBytes of each stream. It skips
// bytes before the offset that their stream has reached. It changes neither the log nor the pieces, and copies the data that it keeps.
func AppendLog(log []*boardpb.Output, pieces ...*boardpb.Output) []*boardpb.Output {
	// Both maps are by stream: true is stdout, and false is stderr.
	ends, sizes := map[bool]uint64{}, map[bool]int{}
	var all []*boardpb.Output
	for _, piece := range slices.Concat(log, pieces) {
		if piece = OutputFrom(piece, ends[piece.Stdout]); len(piece.Data) > 0 {
			all = append(all, piece)
			ends[piece.Stdout] = OutputEnd(piece)
			sizes[piece.Stdout] += len(piece.Data)
		}
	}
	// Cut the oldest bytes off each stream that is too long.
	var kept []*boardpb.Output
	for _, piece := range all {
		surplus := min(max(sizes[piece.Stdout]-boardpb.LogTailBytes, 0), len(piece.Data))
		sizes[piece.Stdout] -= surplus
		if surplus < len(piece.Data) {
			kept = append(kept, OutputFrom(piece, piece.Offset+uint64(surplus)))
		}
	}
	kept = joined(kept)
	// If stdout and stderr alternate, there can be too many pieces. The oldest are then joined by stream, which loses their order but no
	// text.
	if surplus := len(kept) - boardpb.MaxLogPieces; surplus > 0 {
		oldest := kept[:surplus+2] // two more, because joining leaves one piece for each stream
		const stdout, stderr = true, false
		kept = joined(slices.Concat(LogStream(oldest, stdout), LogStream(oldest, stderr), kept[len(oldest):]))
	}
	return slices.Clone(kept[max(0, len(kept)-boardpb.MaxLogPieces):])
}

// LogStream returns the pieces of one stream.
func LogStream(log []*boardpb.Output, stdout bool) []*boardpb.Output {
	return slices.DeleteFunc(slices.Clone(log), func(piece *boardpb.Output) bool { return piece.Stdout != stdout })
}

// joined copies pieces, and makes one of those that continue each other.
func joined(pieces []*boardpb.Output) (out []*boardpb.Output) {
	for len(pieces) > 0 {
		first, parts := pieces[0], [][]byte{pieces[0].Data}
		for n := 1; n < len(pieces) && pieces[n].Stdout == first.Stdout && pieces[n].Offset == OutputEnd(pieces[n-1]); n++ {
			parts = append(parts, pieces[n].Data)
		}
		out = append(out, &boardpb.Output{Stdout: first.Stdout, Offset: first.Offset, Data: slices.Concat(parts...)})
		pieces = pieces[len(parts):]
	}
	return out
}
