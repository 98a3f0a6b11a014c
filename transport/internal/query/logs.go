package query

import (
	"cmp"
	"fmt"
	"slices"

	"raftboard/fsm/attemptinfo"
	"raftboard/fsm/board"
	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// This file answers a query for the output of an item's attempts. A client that follows the output asks again with the offsets
// that it has reached.

// A worker may still send output for some time after an attempt has ended. The first output of a job comes within a second or
// two, which firstWordsMs covers. A job that has printed before may go on until the worker has stopped it. The job gets 10 s to
// stop, which lastWordsMs covers.
const firstWordsMs, lastWordsMs = 3000, 15_000

func readLogs(b *state.Board, actor *boardpb.Actor, q *wirepb.LogsQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	_, _, l, _, refused := board.Get(b, q.GetKey())
	all := insight.AttemptsOf(b, l)
	if !l.GetPosted() && len(all) == 0 {
		return cmp.Or(refused, hint.Set(refusal.New(boardpb.Code_CODE_WRONG_MODE, q.Key+" is not an item, so it has no log", ""), hint.New("read it: {get $key}", q.Key)))
	}
	out := &wirepb.LogsAnswer{Status: l.Status(), Sums: insight.SumsOf(b, q.Key), LogsOff: !b.Settings().GetKeepLogs(), Generation: q.Generation}
	for _, a := range all {
		out.Attempts = append(out.Attempts, attemptRow(b, actor, a))
	}
	// Find the attempt that the query asks for. A zero in the query matches any attempt, and the newest comes first.
	at := slices.IndexFunc(all, func(a insight.Attempt) bool {
		return cmp.Or(q.Attempt, a.Log.Number) == a.Log.Number && cmp.Or(q.Generation, a.Log.Generation) == a.Log.Generation
	})
	if at >= 0 {
		log, _ := outputOf(b, actor, all[at])
		newest := at == 0
		out.Generation = all[at].Log.Generation
		out.More = mayPrint(all[at], log, nowMs(b), newest)
		addPieces(out, q, log)
	} else if q.Attempt > 0 { // a missing generation is no error: a client that follows the output goes on with the next one
		return hint.Set(refusal.New(boardpb.Code_CODE_NOT_FOUND, fmt.Sprintf("%s lists no attempt %d", q.Key, q.Attempt), ""),
			hint.New("see its newest attempt: {logs $key}", q.Key))
	}
	answer.Answer = &wirepb.ReadResponse_Logs{Logs: out}
	return nil
}

// mayPrint tells whether more output of an attempt may still come. newest says that the item has no later attempt.
func mayPrint(a insight.Attempt, log *boardpb.AttemptLog, now int64, newest bool) bool {
	switch since, cause := now-a.Grant.EndedWallMs, a.Grant.EndedBy; {
	case cause == boardpb.EndedBy_ENDED_BY_UNSPECIFIED: // the attempt is still running
		return true
	case log.GetLast(), cause == boardpb.EndedBy_ENDED_BY_EXPIRED, cause == boardpb.EndedBy_ENDED_BY_LOOP_CLOSED:
		return false
	case len(log.GetOutput()) > 0 && newest:
		return since < lastWordsMs
	default:
		return a.Log.Process != nil && since < firstWordsMs
	}
}

// streamReader turns the pieces of one stream into those of an answer.
type streamReader struct {
	next    uint64 // the offset up to which the client has the output
	pending []byte // the start of a character or an escape sequence, which the next piece continues
	midLine bool   // the output before next does not end with a line break
}

// A readMode says in which form a streamReader returns a piece.
type readMode int

const (
	asBytes     readMode = iota
	asFinalText          // cleaned text, after which the stream has no more output
	asTextSoFar          // cleaned text that leaves an incomplete character or escape sequence for the next piece
)

// addPieces adds to out the output that the client lacks, and the offsets from which to ask next time.
func addPieces(out *wirepb.LogsAnswer, q *wirepb.LogsQuery, log *boardpb.AttemptLog) {
	stdout, stderr := streamReader{next: q.FromStdout}, streamReader{next: q.FromStderr}
	stdoutEnd, stderrEnd := log.GetStdoutBytes(), log.GetStderrBytes()
	if log.GetStdoutIsResult() {
		stdoutEnd = 0
	}
	// An empty piece is added at the end of each stream, so that output which was dropped after the last stored piece is reported
	// too.
	endPieces := []*boardpb.Output{{Stdout: true, Offset: stdoutEnd}, {Offset: stderrEnd}}
	for _, stored := range slices.Concat(log.GetOutput(), endPieces) {
		reader, end := &stderr, stderrEnd
		if stored.Stdout {
			reader, end = &stdout, stdoutEnd
		}
		mode := asFinalText
		if q.Raw {
			mode = asBytes
		} else if out.More || attemptinfo.OutputEnd(stored) < end {
			mode = asTextSoFar
		}
		piece := reader.read(stored, mode)
		if piece.Dropped > 0 || piece.Text != "" || len(piece.Data) > 0 {
			out.Pieces = append(out.Pieces, piece)
		}
	}
	out.NextStdout, out.NextStderr = stdout.next, stderr.next
}

// read returns the part of a stored piece that the client lacks.
func (r *streamReader) read(stored *boardpb.Output, mode readMode) *wirepb.LogPiece {
	piece := &wirepb.LogPiece{Stdout: stored.Stdout}
	if stored.Offset > r.next+uint64(len(r.pending)) { // the output has a gap, so the reader starts afresh after it
		piece.Dropped = stored.Offset - r.next
		*r = streamReader{next: stored.Offset}
	}
	data := attemptinfo.OutputFrom(stored, r.next).Data
	if skipped := len(stored.Data) - len(data); skipped > 0 {
		r.midLine = stored.Data[skipped-1] != '\n'
	}
	data = slices.Concat(r.pending, data)
	r.pending = nil
	if mode == asTextSoFar {
		settled := attemptinfo.SettledBytes(data)
		data, r.pending = data[:settled], data[settled:]
	}
	r.next += uint64(len(data))
	if mode == asBytes || len(data) == 0 {
		piece.Data = data
		return piece
	}
	// Output such as a progress bar overwrites its line. The client cannot take back what it has shown, so it gets a new line.
	piece.Text = attemptinfo.PlainText(data)
	if r.midLine && attemptinfo.Overwrites(data) {
		piece.Text = "\n" + piece.Text
	}
	r.midLine = data[len(data)-1] != '\n'
	return piece
}
