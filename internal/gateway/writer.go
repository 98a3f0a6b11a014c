package gateway

import (
	"errors"
	"net/http"
	"time"
)

const writeTime = 30 * time.Second

// deadlineWriter cuts off a caller that stops reading, yet lets a stream stay open for any time.
type deadlineWriter struct{ http.ResponseWriter }

func (w deadlineWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w deadlineWriter) Write(p []byte) (int, error) {
	if err := http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(writeTime)); err != nil {
		return 0, err
	}
	return w.ResponseWriter.Write(p)
}

// FlushError lifts the deadline afterwards, because HTTP/2 enforces it on an idle stream too.
func (w deadlineWriter) FlushError() error {
	c := http.NewResponseController(w.ResponseWriter)
	return errors.Join(c.Flush(), c.SetWriteDeadline(time.Time{}))
}

func (w deadlineWriter) Flush() { _ = w.FlushError() } // the next Write reports a failure
