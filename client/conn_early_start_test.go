//go:build medium || long

package client

import (
	"io"
	"net"
	"slices"
	"testing"
)

func TestAnEarlyConnectionDropsOneAcknowledgementHoweverItIsWritten(t *testing.T) {
	const lookalike = "\x00\x00\x09\x00\x00\x00\x00\x00\x01" + settingsAck // a data frame
	const before, after = clientPreface + emptySettings + lookalike, lookalike + settingsAck
	written := []byte(before + settingsAck + after)
	for size := 1; size <= len(written); size++ {
		near, far := net.Pipe()
		go func() {
			conn := newEarlyConn(near)
			for part := range slices.Chunk(written, size) {
				if n, err := conn.Write(part); n != len(part) || err != nil {
					t.Errorf("wrote %d of %d bytes: %v", n, len(part), err)
				}
			}
			_ = conn.Close()
		}()
		if got, _ := io.ReadAll(far); string(got) != before+after {
			t.Fatalf("in writes of %d bytes, the server got %q", size, got)
		}
	}
}
