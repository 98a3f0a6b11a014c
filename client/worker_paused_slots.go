package client

import (
	"fmt"
	"sync"
	"time"
)

// slotWarningsPerMinute keeps the log short in an outage, when every slot pauses.
const slotWarningsPerMinute = 3

// pausedSlots decides which pauses of a worker's slots get a warning: the first of each slot since its last success.
type pausedSlots struct {
	mu         sync.Mutex
	paused     map[int]bool
	minuteEnds time.Time
	inMinute   int // so many slots have begun to pause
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
