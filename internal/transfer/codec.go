package transfer

import (
	"slices"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// Piece receives a message that usually has only one large field of bytes. Decoding it in the usual way
// would clear a pooled buffer, copy the bytes twice and leave them as garbage.
type Piece struct {
	Message proto.Message
	Field   protowire.Number
	Data    *[]byte // that field of Message
	Buffer  *[]byte // which Data may then point into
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
	if field, kind, tag := protowire.ConsumeTag(whole); field == p.Field && kind == protowire.BytesType {
		if value, n := protowire.ConsumeBytes(whole[tag:]); tag+n == len(whole) {
			*p.Data = value
			return nil
		}
	}
	return proto.Unmarshal(whole, p.Message)
}
