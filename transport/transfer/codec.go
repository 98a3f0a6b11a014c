package transfer

import (
	"slices"
	"sync"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// A Piece is the target for decoding a message that usually has only one large field of bytes, such as a part of an upload.
// Decoding it in the usual way would clear a pooled buffer, copy the bytes twice and leave them as garbage.
type Piece struct {
	Message proto.Message
	Field   protowire.Number
	Data    *[]byte // that field of Message
	Buffer  *[]byte // receives the encoded message; afterwards Data may point into it
}

// Codec decodes a Piece, and leaves all else to gRPC's own codec.
type Codec struct{ encoding.CodecV2 }

// Unmarshal implements encoding.CodecV2.
func (c Codec) Unmarshal(data mem.BufferSlice, v any) error {
	p, is := v.(Piece)
	if !is {
		return c.CodecV2.Unmarshal(data, v)
	}
	whole := slices.Grow((*p.Buffer)[:0], data.Len())[:data.Len()]
	data.CopyTo(whole)
	*p.Buffer = whole
	// If the message consists of only that field, Data points into the buffer, without another copy.
	if field, kind, tagLen := protowire.ConsumeTag(whole); field == p.Field && kind == protowire.BytesType {
		if value, valueLen := protowire.ConsumeBytes(whole[tagLen:]); tagLen+valueLen == len(whole) {
			*p.Data = value
			return nil
		}
	}
	return proto.Unmarshal(whole, p.Message)
}

// Encoder encodes the messages of downloads. For each block, gRPC's own pool would clear and hold four times its size.
// The zero value is ready for use.
type Encoder struct{ buffers sync.Pool }

// Encode returns a buffer that comes back to the Encoder when gRPC has sent it.
func (e *Encoder) Encode(m proto.Message) (mem.Buffer, error) {
	size := proto.Size(m)
	// Small messages get no pooled buffer. Otherwise each heartbeat that waits for a caller who does not read would hold a large
	// one.
	if mem.IsBelowBufferPoolingThreshold(size) {
		encoded, err := proto.Marshal(m)
		return mem.SliceBuffer(encoded), err
	}
	buffer := e.Get(size)
	_, err := proto.MarshalOptions{}.MarshalAppend((*buffer)[:0], m)
	return mem.NewBuffer(buffer, e), err
}

// Get implements mem.BufferPool.
func (e *Encoder) Get(length int) *[]byte {
	buffer, _ := e.buffers.Get().(*[]byte)
	if buffer == nil {
		buffer = new([]byte)
	}
	*buffer = slices.Grow((*buffer)[:0], length)[:length]
	return buffer
}

// Put implements mem.BufferPool.
func (e *Encoder) Put(buffer *[]byte) { e.buffers.Put(buffer) }
