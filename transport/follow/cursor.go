package follow

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A moment is a point in the life of a board. States come at the start of their rev, with a pos of 0.
type moment struct{ rev, pos uint64 }

// A place orders the events of a run, by its fields in turn.
type place struct {
	shown  moment // when the event became a part of the run
	series uint64 // orders the past of an item that has joined the run, and is 0 for all else; see members.go
	made   moment
	item   uint64 // for a state, its item's place in the order of posting, because one commit may change many items
}

// constant: the place of an event that comes first, and moves no mark.
var outOfOrder place

func (p place) before(o place) bool {
	return slices.Compare([]uint64{p.shown.rev, p.shown.pos, p.series, p.made.rev, p.made.pos, p.item},
		[]uint64{o.shown.rev, o.shown.pos, o.series, o.made.rev, o.made.pos, o.item}) < 0
}

// A cursor says what a reader has got. States and output have a mark each, because states may have to wait while output goes on.
type cursor struct {
	run    string // see tagOf
	state  place  // of the last state, whose made.pos is 0
	output place  // of the last piece, gap, reset or progress, without its revs
	status uint64 // the last ItemStatus of the followed item; see addWakening
}

func (c *cursor) numbers() [9]*uint64 {
	return [...]*uint64{&c.state.shown.rev, &c.state.shown.pos, &c.state.series, &c.state.made.rev, &c.state.item,
		&c.output.shown.pos, &c.output.series, &c.output.made.pos, &c.status}
}

const (
	tagBytes      = 6
	cursorBase    = 36
	exampleCursor = "9f2c41d07b3e.1k.0.0.1k.c.2f.0.2f.2"
)

// tagOf tells a run from those of other keys, and from those of earlier items and boards of the same name.
func tagOf(b *state.Board, l *boardpb.Lease, children bool) string {
	text := append(make([]byte, 0, 160), b.Incarnation()...)
	text = append(append(append(text, 0), l.Key...), 0)
	sum := sha256.Sum256(strconv.AppendBool(strconv.AppendUint(text, l.PostedPos, cursorBase), children))
	return hex.EncodeToString(sum[:tagBytes])
}

func (c cursor) String() string {
	text := append(make([]byte, 0, 64), c.run...)
	for _, n := range c.numbers() {
		text = strconv.AppendUint(append(text, '.'), *n, cursorBase)
	}
	return string(text)
}

// parseCursor reads the cursor of a query. "" is the start of any run.
func parseCursor(text string) (c cursor, refused *boardpb.Result) {
	if text == "" {
		return c, nil
	}
	parts := strings.SplitN(text, ".", 2+len(c.numbers()))
	tag, err := hex.DecodeString(parts[0])
	isSound := err == nil && len(tag) == tagBytes && len(parts) == 1+len(c.numbers())
	for i := 1; isSound && i < len(parts); i++ {
		*c.numbers()[i-1], err = strconv.ParseUint(parts[i], cursorBase, 62)
		isSound = err == nil
	}
	if !isSound {
		return c, badCursor(fmt.Sprintf("%+.60q is no cursor", text))
	}
	c.run = parts[0]
	return c, nil
}

func badCursor(what string) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "after", Message: "after: " + what,
		Hint: "pass the cursor of an event of this run, such as " + exampleCursor + ", or leave it out to begin anew"}
}

func (c cursor) hasState(p place) bool { return !c.state.before(p) }

// outputAfter is the pos up to which the reader has a series of an item's output.
func (c cursor) outputAfter(m *member, series uint64) uint64 {
	switch cmp.Or(cmp.Compare(c.output.shown.pos, m.joined.pos), cmp.Compare(c.output.series, series)) {
	case -1:
		return 0
	case 0:
		return c.output.made.pos
	}
	return c.output.shown.pos
}

// pass moves the cursor behind an event.
func (c *cursor) pass(p place) {
	switch isState := p.made.pos == 0; {
	case p == outOfOrder:
	case isState:
		c.state = p
	default:
		c.output = p
	}
}

// isAheadOf tells whether the cursor is behind events that a board does not have.
func (c cursor) isAheadOf(b *state.Board) bool {
	return c.state.shown.rev > b.Rev() || max(c.output.shown.pos, c.output.made.pos, c.state.shown.pos) >= b.NextPos()
}
