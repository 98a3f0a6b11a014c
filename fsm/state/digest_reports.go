package state

import (
	"math"

	boardpb "raftboard/fsm/pb"
)

// Whenever a worker reports on a job, the state hashes an AttemptLog or an ItemCounts for its digest. For speed, these two
// have encoders that are written out field by field. The numbers are those of the protobuf fields, and a 0 ends a message. A
// test checks that the encoders give the same bytes as encoder.message, which uses reflection.

func (e *encoder) attemptLog(board string, v *boardpb.AttemptLog) Sum {
	e.start('a', board)
	e.textField(1, v.Key)
	e.numberField(2, v.Generation)
	e.numberField(3, uint64(v.Number))
	if v.Process != nil {
		e.u64(4)
		e.message(v.Process, nil)
	}
	e.signedField(5, v.BeganWallMs)
	e.signedField(6, v.WallMs)
	e.flagField(7, v.Ended)
	e.signedField(8, v.RetryTMs)
	e.numberField(9, uint64(len(v.Output)))
	for _, piece := range v.Output {
		e.message(piece, nil)
	}
	e.numberField(10, v.StdoutBytes)
	e.numberField(11, v.StderrBytes)
	e.signedField(12, v.PrintedWallMs)
	e.textField(13, v.Progress)
	e.signedField(14, v.ProgressWallMs)
	e.flagField(15, v.Last)
	e.flagField(16, v.StdoutIsResult)
	e.textField(17, v.SharesKey)
	e.numberField(18, v.SharesGeneration)
	e.flagField(19, v.Rejected)
	if v.Unlisted != nil {
		e.u64(20)
		e.message(v.Unlisted, nil)
	}
	e.signedField(25, v.KeepsOutputTMs)
	e.flagField(26, v.PausedWorker)
	e.flagField(27, v.KeepsPlace)
	if v.Lost != nil {
		e.u64(28)
		e.message(v.Lost, nil)
	}
	e.textField(29, v.Covers)
	e.numberField(30, v.ProgressPos)
	e.numberField(31, v.ProgressRev)
	e.u64(0)
	return e.sum()
}

func (e *encoder) itemCounts(board string, v *boardpb.ItemCounts) Sum {
	e.start('c', board)
	e.textField(1, v.Key)
	e.textsField(2, v.Names)
	e.numberField(3, uint64(len(v.Attempts)))
	for _, a := range v.Attempts {
		e.numberField(1, a.Generation)
		e.numberField(2, uint64(len(a.Values)))
		for _, n := range a.Values {
			e.u64(math.Float64bits(n))
		}
		e.numberField(3, uint64(a.ReportedZeros))
		e.numberField(4, uint64(len(a.Added)))
		for _, c := range a.Added {
			e.message(c, nil)
		}
		e.u64(0)
	}
	if v.Run != nil {
		e.u64(4)
		e.message(v.Run, nil)
	}
	e.u64(0)
	return e.sum()
}
