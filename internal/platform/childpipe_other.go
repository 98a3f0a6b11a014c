//go:build !linux

package platform

import (
	"os"
	"time"
)

// FilledPipe returns nil, because only Linux promises how much a pipe holds.
func FilledPipe([]byte) *os.File { return nil }

// OutputPipe carries an output of a child.
type OutputPipe struct {
	W     *os.File // the child's end
	Early []byte   // always empty on this system

	rest *os.File
}

// NewOutputPipe makes a pipe, which the caller must close.
func NewOutputPipe() (*OutputPipe, error) {
	r, w, err := os.Pipe()
	return &OutputPipe{W: w, rest: r}, err
}

// Rest returns the file from which to read the output.
func (p *OutputPipe) Rest() *os.File { return p.rest }

// Close closes both ends.
func (p *OutputPipe) Close() { _, _ = p.W.Close(), p.rest.Close() }

// ReadBriefly leaves all of the output to Rest.
func ReadBriefly(time.Duration, ...*OutputPipe) (ended bool) { return false }
