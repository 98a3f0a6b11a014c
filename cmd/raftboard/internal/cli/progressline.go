package cli

import (
	"fmt"
	"time"
)

// ProgressLine shows on stderr how far a long command is. On a terminal it rewrites one line;
// elsewhere it adds a line every few seconds. A command that ends quickly shows nothing.
type ProgressLine struct {
	LogEvery time.Duration // without a terminal

	con  *Console
	last time.Time
}

// NewProgressLine starts the clock of a progress line.
func (con *Console) NewProgressLine() *ProgressLine {
	return &ProgressLine{LogEvery: 2 * time.Second, con: con, last: time.Now()}
}

// Update shows a new text, unless the last one is too recent.
func (p *ProgressLine) Update(format string, args ...any) {
	switch since := time.Since(p.last); {
	case p.con.StderrTerminal && since >= 100*time.Millisecond:
		p.con.ShowProgress(fmt.Sprintf(format, args...))
		p.last = time.Now()
	case since >= p.LogEvery:
		p.con.Warn(format, args...)
		p.last = time.Now()
	}
}
