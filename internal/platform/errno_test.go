package platform

import (
	"net"
	"os"
	"syscall"
	"testing"
)

func TestErrorsOfSocketsAndPipesHaveTheSameNamesOnEverySystem(t *testing.T) {
	want := func(err error, errno syscall.Errno) {
		t.Helper()
		if !IsErrno(err, errno) || IsDiskFull(err) {
			t.Errorf("got %v, want %v", err, errno)
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_ = listener.Close()
	_, err = net.Dial("tcp", listener.Addr().String())
	want(err, syscall.ECONNREFUSED)

	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	_ = r.Close()
	_, err = w.WriteString("x")
	_ = w.Close()
	want(err, syscall.EPIPE)
}
