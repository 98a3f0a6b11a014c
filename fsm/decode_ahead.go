package fsm

import (
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A node that replays its log, or catches up, gets many entries at once and has an idle core. Decoding a command,
// checking its form and hashing its body need no state, so a second goroutine does that ahead of the one that applies.

// Entries are decoded ahead only if a call of ApplyBatch reaches both of these minimums.
const (
	aheadEntries = 4        // a follower that keeps up with the leader gets fewer entries at once
	aheadBytes   = 16 << 10 // fewer bytes would be applied before the second goroutine has started
)

// prepared is what was worked out for a command before it is applied. The zero value means that nothing was.
type prepared struct {
	command *boardpb.Command
	hash    [16]byte // of the command's body, if it has a sequence number or an idempotency key
	level   uint32   // the feature level under which hash was computed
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

// start prepares the log entries in the background, and sends one preparedEntry for each. An element of logs is the data of
// an entry, or nil if that entry holds no commands. The caller must receive and release all prepared entries.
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
	// A command that causes a panic stays unprepared. It panics again when it is applied, and the state machine then refuses
	// it.
	defer func() { _ = recover() }()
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
	e.batch, e.commands = nil, e.commands[:0]
	if cap(e.commands) > slotsKept {
		e.commands = nil
	}
}
