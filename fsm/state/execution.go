package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

var executionTable = new(plainTable[*boardpb.Execution]) // constant: by the rev that began them
var pastPhaseTable = new(plainTable[*boardpb.PastPhase]) // constant: phases of earlier executions

func keyOfPastPhase(v *boardpb.PastPhase) string {
	return pastPhaseKey(v.Execution, v.GetPhase().GetId())
}

// Execution is the one that runs on the board: "" before the first one.
func (x *Txn) Execution() string { return x.head.execution }

// BeginExecution names the execution that every record and event stores from this commit on
// (SPEC X-8).
func (x *Txn) BeginExecution(id string, freshPhases bool) {
	x.head.execution, x.head.executionRev = id, x.Rev()
	executionTable.put(x, revKey(x.Rev(), ""), &boardpb.Execution{Id: id, Rev: x.Rev(), FreshPhases: freshPhases,
		Author: Principal(x.cmd.GetActor()), ActingFor: x.actingBy(), TMs: x.T(), WallMs: x.Wall()}, false)
	if executionTable.on(x.b).len() < MaxExecutions {
		return
	}
	oldest := ""
	executionTable.on(x.b).index.Scan(func(key string, r *Record[*boardpb.Execution]) bool {
		if oldest == "" {
			oldest = key
			return true
		}
		x.head.forgottenExecutions = r.newest().Rev
		return false
	})
	executionTable.put(x, oldest, nil, true)
}

func pastPhaseKey(execution, id string) string { return execution + "\x00" + id }

// PutPastPhase keeps a phase, with its newest data, as the running execution leaves it.
func (x *Txn) PutPastPhase(p *boardpb.Phase) {
	past := &boardpb.PastPhase{Execution: x.head.execution, Phase: p, Data: x.PhaseData(p.Id, p.Version), EndedRev: x.Rev()}
	key := pastPhaseKey(past.Execution, p.Id)
	if old, there := lookup(x, pastPhaseTable, key); there {
		x.head.liveBytes -= PastPhaseBytes(old)
	}
	x.head.liveBytes += PastPhaseBytes(past)
	pastPhaseTable.put(x, key, past, false)
}

// TrimPastPhases gives up the phases that ended first: of each board MaxPhases are kept.
func (x *Txn) TrimPastPhases() {
	surplus, staged := stagedLen(x, pastPhaseTable)-MaxPhases, len(pastPhaseTable.staged(x).list)
	x.dropPastPhases(func() bool { return len(pastPhaseTable.staged(x).list)-staged < surplus })
}

// PastPhaseBytes is what a phase of an earlier execution counts for against the board's cap.
func PastPhaseBytes(p *boardpb.PastPhase) uint64 {
	n := uint64(phaseOverhead)
	if p.Data != nil {
		n += PhaseBytes(p.Data)
	}
	return n
}

// Execution is the one that runs on the board, or "".
func (b *Board) Execution() string {
	if b.past == nil || b.head.executionRev <= b.past.rev {
		return b.head.execution
	}
	b.past.miss(b.head.forgottenExecutions)
	id := ""
	b.Executions(func(v *boardpb.Execution) bool {
		id = v.Id
		return true
	})
	return id
}

// Executions calls each for those that were begun on the board, the oldest first: the newest
// MaxExecutions.
func (b *Board) Executions(each func(v *boardpb.Execution) bool) {
	executionTable.in(b.published).ascend("", b.at, func(_ string, v *boardpb.Execution) bool { return v.Rev <= b.Rev() && each(v) })
}

// In is what one execution wrote on the board: the versions, the states of leases and the phases
// of it. Events are chosen by EventFilter. "" is the board itself. Whatever was read from it holds
// only if Lack is 0 afterwards.
func (b *Board) In(execution string) *Board {
	then := *b
	then.execution, then.scope = execution, nil
	if execution != "" {
		then.scope = b.newExecutionScope(execution)
	}
	return &then
}

// Within is the execution that the board shows alone, or "".
func (b *Board) Within() string { return b.execution }

// Ended tells that the board shows an execution that is not the running one.
func (b *Board) Ended() bool { return b.execution != "" && b.execution != b.Execution() }

// within are the versions of a key that the execution wrote, or nil.
func (b *Board) within(k *Key) *Key {
	if b.execution == "" || k == nil || k.unreached() {
		return k
	}
	n := &Key{}
	var e boardpb.Entry
	for _, p := range k.versions {
		if p.readHeader(&e); e.Execution == b.execution {
			n.add(p)
		}
	}
	if len(n.versions) == 0 {
		return b.scope.trimmedKey(k)
	}
	return n
}

// pastPhase is a phase of the ended execution that the board shows, or nil.
func (b *Board) pastPhase(id string) *boardpb.PastPhase {
	p, _ := pastPhaseTable.in(b.published).get(pastPhaseKey(b.execution, id), b.at)
	if p == nil || p.EndedRev > b.Rev() {
		b.checkPastPhases(func(other string) bool { return other == id })
		return nil
	}
	return p
}

// eachPastPhase calls each for the phases of the ended execution that the board shows.
func (b *Board) eachPastPhase(from string, each func(id string, p *boardpb.Phase) bool) {
	b.checkPastPhases(func(id string) bool { return id >= from })
	pastPhaseTable.in(b.published).ascend(pastPhaseKey(b.execution, from), b.at, func(key string, p *boardpb.PastPhase) bool {
		id, mine := strings.CutPrefix(key, b.execution+"\x00")
		return mine && (p.EndedRev > b.Rev() || each(id, p.Phase))
	})
}

func (e *encoder) execution(board string, v *boardpb.Execution) Sum {
	e.start('M', board)
	e.str(v.Id)
	e.u64(v.Rev)
	e.flag(v.FreshPhases)
	e.str(v.Author)
	e.str(v.ActingFor)
	e.i64(v.TMs)
	e.i64(v.WallMs)
	return e.sum()
}

func (e *encoder) pastPhase(board string, v *boardpb.PastPhase) Sum {
	var phase, data Sum
	if v.Phase != nil {
		phase = e.phase(board, v.Phase)
	}
	if v.Data != nil {
		data = e.phaseData(board, v.Data)
	}
	inner, more := phase.Bytes(), data.Bytes()
	e.start('X', board)
	e.str(v.Execution)
	e.u64(v.EndedRev)
	e.bytes(inner[:])
	e.bytes(more[:])
	return e.sum()
}
