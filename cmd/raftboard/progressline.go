package main

import (
	"fmt"
	"time"
)

// progressLine shows on stderr how far a long command is. On a terminal it rewrites one line;
// elsewhere it adds a line every few seconds. A command that ends quickly shows nothing.
type progressLine struct {
	a     *app
	last  time.Time
	drawn bool
}

func (a *app) newProgressLine() *progressLine { return &progressLine{a: a, last: time.Now()} }

func (p *progressLine) update(format string, args ...any) {
	switch since := time.Since(p.last); {
	case p.a.g.quiet:
	case p.a.stderrTerminal && since >= 100*time.Millisecond:
		p.draw(fmt.Sprintf(format, args...))
		p.last = time.Now()
	case since >= 2*time.Second:
		p.a.warn(format, args...)
		p.last = time.Now()
	}
}

func (p *progressLine) clear() {
	if p.drawn {
		p.draw("")
	}
}

func (p *progressLine) draw(text string) {
	_, _ = fmt.Fprint(p.a.stderr, "\r\x1b[K"+text) // a broken stderr must not stop the command
	p.drawn = text != ""
}

// countOf writes a number with its noun, as in "1 item" and "2 items".
func countOf[N int | uint64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}
