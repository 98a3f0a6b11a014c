package gateway

import (
	"errors"
	"io"
	"net/http"
	"time"
)

// A transfer may take any time while it moves paceBytes in each paceTime. That is low enough for dozens of transfers
// that share 1 Mbit/s, and still cuts off a caller that only keeps its connection open.
const (
	paceBytes = 32 << 10
	paceTime  = 30 * time.Second
)

// pacedBody moves the server's deadline for a request while its body keeps coming.
type pacedBody struct {
	body    io.Reader
	control *http.ResponseController
	due     int // bytes before the deadline moves again
}

func (b *pacedBody) Read(p []byte) (int, error) {
	if b.due <= 0 {
		b.due = paceBytes
		if err := b.control.SetReadDeadline(time.Now().Add(paceTime)); err != nil {
			return 0, err
		}
	}
	n, err := b.body.Read(p[:min(len(p), b.due)]) // a read of a chunked body blocks until p is full
	b.due -= n
	return n, err
}

// streamedBody counts only the time in which it waits for the caller, so that a slow store cuts nobody off.
type streamedBody struct {
	io.ReadCloser
	control *http.ResponseController
	due     int           // how many more bytes must arrive
	within  time.Duration // how much waiting time is left for those bytes
}

// streamBody prepares a body of any size for its handler. The function that it returns limits the time
// that net/http then spends on an unread rest.
func streamBody(w http.ResponseWriter, r *http.Request) (done func()) {
	b := &streamedBody{ReadCloser: r.Body, control: http.NewResponseController(w), due: paceBytes, within: paceTime}
	r.Body = b
	// The zero time lifts the deadline, which from now on runs only during a Read. If the connection has closed, Read reports that.
	_ = b.control.SetReadDeadline(time.Time{})
	return func() { _ = b.control.SetReadDeadline(time.Now().Add(b.within)) }
}

func (b *streamedBody) Read(p []byte) (int, error) {
	deadline := time.Now().Add(b.within)
	if err := b.control.SetReadDeadline(deadline); err != nil {
		return 0, err
	}
	n, err := b.ReadCloser.Read(p)
	b.due -= n
	b.within = time.Until(deadline)
	if b.due <= 0 || err == io.EOF {
		b.due, b.within = paceBytes, paceTime
	}
	if err == nil {
		err = b.control.SetReadDeadline(time.Time{})
	}
	return n, err
}

// deadlineWriter cuts off a caller that stops reading, yet lets a stream stay open for any time.
type deadlineWriter struct{ http.ResponseWriter }

func (w deadlineWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w deadlineWriter) Write(p []byte) (written int, err error) {
	for {
		if err := http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(paceTime)); err != nil {
			return written, err
		}
		n, err := w.ResponseWriter.Write(p[written:min(written+paceBytes, len(p))])
		written += n
		if err != nil || written == len(p) {
			return written, err
		}
	}
}

// FlushError lifts the deadline afterwards, because HTTP/2 enforces it on an idle stream too.
func (w deadlineWriter) FlushError() error {
	c := http.NewResponseController(w.ResponseWriter)
	return errors.Join(c.Flush(), c.SetWriteDeadline(time.Time{}))
}

func (w deadlineWriter) Flush() { _ = w.FlushError() } // the next Write reports a failure
