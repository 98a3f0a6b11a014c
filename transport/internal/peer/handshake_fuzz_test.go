package peer

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/proto"

	wirepb "raftboard/transport/pb"
)

// FuzzHandshake: whatever a stranger sends to the Raft port is refused with an error, within the bytes of
// its frame, and what is read was written like that.
func FuzzHandshake(f *testing.F) {
	var good bytes.Buffer
	if err := writeFrame(&good, &wirepb.HelloRequest{ClusterId: "c", To: "n2"}); err != nil {
		f.Fatal(err)
	}
	f.Add(good.Bytes())
	f.Add([]byte("RBR1\xff\xff\xff\xff"))
	f.Add([]byte("GET / HTTP/1.1\r\n\r\n"))
	f.Fuzz(func(t *testing.T, sent []byte) {
		from, hello := bytes.NewReader(sent), &wirepb.HelloRequest{}
		if readFrame(from, hello) != nil {
			return
		}
		var again bytes.Buffer
		if err := writeFrame(&again, hello); err != nil {
			t.Fatal(err)
		}
		other := &wirepb.HelloRequest{}
		if err := readFrame(&again, other); err != nil || !proto.Equal(hello, other) {
			t.Errorf("%x is read as %v, and that as %v (%v)", sent, hello, other, err)
		}
		if read := len(sent) - from.Len(); read > maxHandshake+8 {
			t.Errorf("%d bytes were read", read)
		}
	})
}
