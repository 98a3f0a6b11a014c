package erase

import (
	"fmt"
	"strings"

	"raftboard/fsm/state"
)

// A stage is a part of an erasure. It may take many steps, and a step may go through all stages.
type stage int

const (
	checking       stage = iota // it looks for a match of each pattern, and changes nothing
	erasingRecords              // it erases the targets that are no patterns
	erasingKeys                 // it goes through the keys of the patterns, again and again until none is left
)

// A cursor is where a step of an erasure begins. Its zero value is the start.
type cursor struct {
	stage  stage
	index  state.KeyIndex
	target int // among the patterns, or in the stage erasingRecords among the others
	// matched has a bit for each pattern that the stage checking has found a match of.
	matched uint64
	// hasErased says that the present pass through the keys has found something.
	hasErased bool
	from      string // the place within the target
}

const cursorFormat = "%d.%d.%d.%x.%t"

func (c cursor) String() string {
	return fmt.Sprintf(cursorFormat, c.stage, c.index, c.target, c.matched, c.hasErased) + ":" + c.from
}

func parseCursor(text string) (c cursor, ok bool) {
	if text == "" {
		return c, true
	}
	numbers, from, _ := strings.Cut(text, ":")
	c.from = from
	_, err := fmt.Sscanf(numbers, cursorFormat, &c.stage, &c.index, &c.target, &c.matched, &c.hasErased)
	isInRange := min(int(c.stage), int(c.index), c.target) >= 0 && c.stage <= erasingKeys
	return c, err == nil && isInRange
}
