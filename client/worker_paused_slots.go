package client

import (
	"fmt"
	"sync"
	"time"
)

// slotWarningsPerMinute keeps the log short in an outage, when every slot pauses.
const slotWarningsPerMinute = 3

// pausedSlots warns when the board pauses a slot. A worker has one slot for each job that it may run at the same time.
// Only the first pause of each slot since its last success gets a warning.
type pausedSlots struct {
	mu         sync.Mutex
	paused     map[int]bool
	minuteEnds time.Time
	inMinute   int // how many slots have begun to pause in this minute
}

// notePause returns the warning, or "" if there is none.
func (p *pausedSlots) notePause(slot int, message string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.paused[slot] {
		return ""
	}
	if p.paused == nil {
		p.paused = map[int]bool{}
	}
	p.paused[slot] = true
	if now := time.Now(); now.After(p.minuteEnds) {
		p.minuteEnds, p.inMinute = now.Add(time.Minute), 0
	}
	p.inMinute++
	if p.inMinute > slotWarningsPerMinute {
		return ""
	}
	if p.inMinute == slotWarningsPerMinute {
		message += "; further slots that pause in this minute get no warning, but the dashboard shows them"
	}
	return fmt.Sprintf("slot %d: %s", slot, message)
}

func (p *pausedSlots) noteSuccess(slot int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.paused, slot)
}
