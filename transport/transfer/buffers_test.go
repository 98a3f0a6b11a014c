package transfer

import (
	"bytes"
	"slices"
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

func TestABatchGetsABufferOfLessThanTwiceItsSize(t *testing.T) {
	buffers := NewBuffers()
	for _, size := range []int{32 << 10, 32<<10 + 1, 80_000, 256 << 10, 512 << 10, 512<<10 + 1} {
		if got := *buffers.For(size).Get(size); len(got) != size || cap(got) >= 2*size {
			t.Errorf("for %d bytes, the buffer has %d and room for %d", size, len(got), cap(got))
		}
	}
}

func TestMessagesKeepTheirBytesWhenTheirBuffersAreUsedAgain(t *testing.T) {
	codec := NewPooledCodec()
	var sent, received []*wrapperspb.BytesValue
	for i, size := range []int{0, 10, 2000, 40_000, 40_000, 39_000, 600_000, 3 << 20} {
		in, out := wrapperspb.Bytes(bytes.Repeat([]byte{byte(i)}, size)), new(wrapperspb.BytesValue)
		encoded, err := codec.Marshal(in)
		if err != nil {
			t.Fatal(err)
		}
		var frames mem.BufferSlice // as a message arrives
		for frame := range slices.Chunk(encoded.Materialize(), 16<<10) {
			frames = append(frames, mem.SliceBuffer(frame))
		}
		encoded.Free()
		if err := codec.Unmarshal(frames, out); err != nil {
			t.Fatal(err)
		}
		sent, received = append(sent, in), append(received, out)
	}
	for i, in := range sent {
		if !bytes.Equal(in.GetValue(), received[i].GetValue()) {
			t.Errorf("message %d, of %d bytes, has changed", i, len(in.GetValue()))
		}
	}
	if _, err := codec.Marshal(wrapperspb.String("\xff")); err == nil {
		t.Error("a string that is no UTF-8 was encoded")
	}
}
