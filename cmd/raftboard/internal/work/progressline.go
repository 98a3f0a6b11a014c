package work

import (
	"fmt"
	"time"
)

// progressLine shows on stderr how far a long command is. On a terminal it rewrites one line;
// elsewhere it adds a line every few seconds. A command that ends quickly shows nothing.
type progressLine struct {
	a    *app
	last time.Time
}

func (a *app) newProgressLine() *progressLine { return &progressLine{a: a, last: time.Now()} }

func (p *progressLine) update(format string, args ...any) {
	switch since := time.Since(p.last); {
	case p.a.console.StderrTerminal && since >= 100*time.Millisecond:
		p.a.console.ShowProgress(fmt.Sprintf(format, args...))
		p.last = time.Now()
	case since >= 2*time.Second:
		p.a.console.Warn(format, args...)
		p.last = time.Now()
	}
}
