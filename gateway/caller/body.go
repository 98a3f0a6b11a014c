package caller

import (
	"io"
	"net/http"
)

// A BufferedBody is the body of a request that the gateway has already read into memory.
type BufferedBody interface {
	io.ReadCloser
	// Bytes returns the whole body, which nobody may change.
	Bytes() []byte
}

// BodyOf returns the body of a request that the gateway has bounded and measured.
func BodyOf(r *http.Request) ([]byte, error) {
	if buffered, is := r.Body.(BufferedBody); is {
		return buffered.Bytes(), nil
	}
	body := make([]byte, max(r.ContentLength, 0))
	_, err := io.ReadFull(r.Body, body)
	return body, err
}
