package fsm

import (
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A node that replays its log, or catches up, gets many entries at once and has an idle core. Decoding a command,
// checking its form and hashing its body need no state, so a second goroutine does that ahead of the one that applies.

const (
	aheadEntries = 4        // decode ahead only for so many entries; a follower that keeps up gets fewer at once
	aheadBytes   = 16 << 10 // and so many bytes; less would be applied before the second goroutine has started
)

// prepared is what is known of a command before its turn. The zero value knows nothing.
type prepared struct {
	command *boardpb.Command
	hash    [16]byte // of its body, if it has an identity
	level   uint32   // for which that hash holds
	passed  bool     // board.Check has accepted it
}

// preparedEntry is an entry that was decoded ahead.
type preparedEntry struct {
	decoder  decoder
	batch    *boardpb.Batch // nil: the goroutine that applies decodes the entry, and reports what is wrong with it
	commands []prepared
}

// lookahead prepares the entries of one ApplyBatch in order.
type lookahead struct {
	entries []*preparedEntry
	hasher  state.BodyHasher
}

// start sends one prepared entry for the data of each log entry, which is nil if it holds no commands. The caller must
// receive and release them all.
func (a *lookahead) start(logs [][]byte, level uint32) <-chan *preparedEntry {
	a.hasher.Level = level
	for len(a.entries) < len(logs) {
		a.entries = append(a.entries, new(preparedEntry))
	}
	ready := make(chan *preparedEntry, len(logs))
	go func() {
		for i, data := range logs {
			if data != nil {
				a.entries[i].prepare(data, &a.hasher)
			}
			ready <- a.entries[i]
		}
	}()
	return ready
}

func (e *preparedEntry) prepare(data []byte, hasher *state.BodyHasher) {
	defer func() { _ = recover() }() // such a command stays unprepared, and panics again when applied, which refuses it
	batch, err := e.decoder.decode(data)
	if err != nil {
		return
	}
	e.batch = batch
	for _, c := range batch.Commands {
		var p prepared
		if c.Op != nil && c.Board != state.ClusterBoard {
			p.command, p.passed = c, board.Check(c) == nil
			if hasIdentity(c) {
				p.hash, p.level = hasher.Hash(c), hasher.Level
			}
		}
		e.commands = append(e.commands, p)
	}
}

// command is what is known of the entry's command at a position. The entry may be nil.
func (e *preparedEntry) command(i int) prepared {
	if e == nil || i >= len(e.commands) {
		return prepared{}
	}
	return e.commands[i]
}

func (e *preparedEntry) release() {
	e.decoder.release()
	clear(e.commands)
	if e.batch, e.commands = nil, e.commands[:0]; cap(e.commands) > slotsKept {
		e.commands = nil
	}
}
