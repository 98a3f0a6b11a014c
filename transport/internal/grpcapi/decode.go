package grpcapi

import (
	"context"
	"errors"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// An empty message takes two bytes on the wire, and hundreds once it is decoded. So a node estimates that memory first.
const (
	// maxDecodedBytes bounds the estimate for one message, and for all that are being decoded at a time. It is twice that of the
	// fullest message that a client packs, which has 256 commands with 256 items each.
	maxDecodedBytes                         = 40 << 20
	messageBytes, elementBytes, numberBytes = 256, 32, 8
	maxNesting                              = 32
	// unweighedBytes is the size up to which a message is decoded at once, which spares most calls the estimate.
	unweighedBytes = 16 << 10
)

var errTooManyParts = errors.New("the message has too many parts; send fewer in one request")

// boundedCodec refuses a message that would take too much memory, and lets large ones take turns.
type boundedCodec struct {
	encoding.CodecV2
	decoding *semaphore.Weighted
}

func newBoundedCodec(inner encoding.CodecV2) boundedCodec {
	return boundedCodec{inner, semaphore.NewWeighted(maxDecodedBytes)}
}

func (c boundedCodec) Unmarshal(data mem.BufferSlice, v any) error {
	m, isMessage := v.(proto.Message)
	if !isMessage || data.Len() <= unweighedBytes {
		return c.CodecV2.Unmarshal(data, v)
	}
	whole := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer whole.Free()
	weight := int64(whole.Len() + weigh(whole.ReadOnlyData(), m.ProtoReflect().Descriptor(), maxNesting))
	if weight > maxDecodedBytes {
		return errTooManyParts
	}
	if err := c.decoding.Acquire(context.Background(), weight); err != nil { // the others only compute, so the wait is short
		return err
	}
	defer c.decoding.Release(weight)
	return c.CodecV2.Unmarshal(mem.BufferSlice{whole}, v)
}

// weigh estimates the memory of a message's parts, and stops once that is too much. It leaves malformed data to the decoder.
func weigh(data []byte, message protoreflect.MessageDescriptor, nesting int) (weight int) {
	if nesting == 0 {
		return maxDecodedBytes
	}
	for len(data) > 0 && weight < maxDecodedBytes {
		number, wireType, tagLen := protowire.ConsumeTag(data)
		if tagLen < 0 {
			break
		}
		valueLen := protowire.ConsumeFieldValue(number, wireType, data[tagLen:])
		if valueLen < 0 {
			break
		}
		value := data[tagLen : tagLen+valueLen]
		data = data[tagLen+valueLen:]
		switch field := message.Fields().ByNumber(number); {
		case field == nil:
		case field.Message() != nil && wireType == protowire.BytesType:
			inner, _ := protowire.ConsumeBytes(value)
			weight += messageBytes + weigh(inner, field.Message(), nesting-1)
		case !field.IsList():
		case field.Kind() == protoreflect.StringKind, field.Kind() == protoreflect.BytesKind:
			weight += elementBytes
		default: // each byte of a packed list may be a number
			weight += numberBytes * len(value)
		}
	}
	return weight
}
