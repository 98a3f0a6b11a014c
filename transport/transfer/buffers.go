package transfer

import (
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
)

// gRPC's own pool has no size between these two, and clears the whole of each buffer. So a batch of 40 KiB would cost as much
// as one of 1 MiB, and would push everything else out of the processor's cache.
const gapFromBytes, gapToBytes = 32 << 10, 1 << 20

// Buffers is a pool for encoded messages, which adds the sizes that gRPC's own pool lacks.
type Buffers struct{ gap mem.BufferPool }

// NewBuffers returns an empty pool.
func NewBuffers() Buffers {
	return Buffers{mem.NewTieredBufferPool(2*gapFromBytes, 4*gapFromBytes, 8*gapFromBytes, 16*gapFromBytes)}
}

func inGap(size int) bool { return size > gapFromBytes && size <= gapToBytes/2 }

// For returns the pool that suits a message of so many bytes.
func (b Buffers) For(size int) mem.BufferPool {
	switch {
	case mem.IsBelowBufferPoolingThreshold(size):
		return mem.NopBufferPool{}
	case inGap(size):
		return b.gap
	}
	return mem.DefaultBufferPool()
}

// PooledCodec is gRPC's own codec with the pool Buffers.
type PooledCodec struct {
	encoding.CodecV2
	buffers Buffers
}

// NewPooledCodec returns a codec with a pool of its own.
func NewPooledCodec() PooledCodec {
	return PooledCodec{encoding.GetCodecV2(grpcproto.Name), NewBuffers()}
}

// Marshal implements encoding.CodecV2.
func (c PooledCodec) Marshal(v any) (mem.BufferSlice, error) {
	m, isMessage := v.(proto.Message)
	if !isMessage {
		return c.CodecV2.Marshal(v)
	}
	size := proto.Size(m)
	pool := c.buffers.For(size)
	buffer := pool.Get(size)
	if _, err := (proto.MarshalOptions{UseCachedSize: true}).MarshalAppend((*buffer)[:0], m); err != nil {
		pool.Put(buffer)
		return nil, err
	}
	return mem.BufferSlice{mem.NewBuffer(buffer, pool)}, nil
}

// Unmarshal implements encoding.CodecV2.
func (c PooledCodec) Unmarshal(data mem.BufferSlice, v any) error {
	if !inGap(data.Len()) {
		return c.CodecV2.Unmarshal(data, v)
	}
	whole := data.MaterializeToBuffer(c.buffers.gap)
	defer whole.Free()
	return c.CodecV2.Unmarshal(mem.BufferSlice{whole}, v)
}
