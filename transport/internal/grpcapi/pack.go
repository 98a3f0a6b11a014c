package grpcapi

import (
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/limits"
	wirepb "raftboard/transport/pb"
)

// The numbers of fields of a SessionResponse, and of the result in an ApplyResponse.
const (
	idField      = 1
	appliedField = 10
	moreField    = 20
	resultField  = 1
)

// pack encodes the first answer with those that fit into its message, and tells how many it took.
// Who answered, and who leads, is said once. Each answer is sized once, which costs as much as encoding it.
func pack(ready []*wirepb.SessionResponse) (message mem.Buffer, n int, err error) {
	size := proto.Size(ready[0])
	leader, by := saidBy(ready[0])
	var sizes [limits.MaxPacked]int
	for n = 1; n < len(ready); n++ {
		l, id := saidBy(ready[n])
		repeats := id != nil && by != nil && *l == *leader
		if repeats {
			*l, *id = nil, ""
		} else if id != nil {
			leader, by = l, id
		}
		if sizes[n] = sizeOf(ready[n]); size+sizes[n]+bareExtra > limits.MaxPackedBytes {
			if repeats { // it begins the next message
				*l, *id = *leader, *by
			}
			break
		}
		size += sizes[n] + bareExtra
	}
	pool, sized := mem.DefaultBufferPool(), proto.MarshalOptions{UseCachedSize: true}
	if mem.IsBelowBufferPoolingThreshold(size) {
		pool = mem.NopBufferPool{}
	}
	b := pool.Get(size)
	*b, err = sized.MarshalAppend((*b)[:0], ready[0])
	for i := 1; i < n && err == nil; i++ {
		*b, err = appendMore(*b, ready[i], sizes[i])
	}
	return mem.NewBuffer(b, pool), n, err
}

// saidBy is where an answer says who leads and who answered; nil and nil if it does not.
func saidBy(answer *wirepb.SessionResponse) (leader **wirepb.Leader, node *string) {
	switch a := answer.Answer.(type) {
	case *wirepb.SessionResponse_Applied:
		return &a.Applied.Leader, &a.Applied.NodeId
	case *wirepb.SessionResponse_Read:
		return &a.Read.Leader, &a.Read.NodeId
	}
	return nil, nil
}

// bareResult is the result of an answer that says nothing else, or nil. Nearly all answers of a full message are such.
func bareResult(answer *wirepb.SessionResponse) *boardpb.Result {
	if a := answer.GetApplied(); a != nil && a.Leader == nil && a.NodeId == "" {
		return a.Result
	}
	return nil
}

// bareExtra bounds what a bare result takes beyond its own bytes.
const bareExtra = 24

// sizeOf is the size of an answer, or of its bare result.
func sizeOf(answer *wirepb.SessionResponse) int {
	if r := bareResult(answer); r != nil {
		return r.EncodedSize()
	}
	return proto.Size(answer)
}

// appendMore adds an answer to a message, given what sizeOf returned.
func appendMore(b []byte, answer *wirepb.SessionResponse, size int) ([]byte, error) {
	head := func(field protowire.Number, kind protowire.Type, v uint64) {
		b = protowire.AppendVarint(protowire.AppendTag(b, field, kind), v)
	}
	r := bareResult(answer)
	if r == nil {
		head(moreField, protowire.BytesType, uint64(size))
		return proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(b, answer)
	}
	applied := 1 + protowire.SizeBytes(size)
	head(moreField, protowire.BytesType, uint64(1+protowire.SizeVarint(answer.Id)+1+protowire.SizeBytes(applied)))
	head(idField, protowire.VarintType, answer.Id)
	head(appliedField, protowire.BytesType, uint64(applied))
	head(resultField, protowire.BytesType, uint64(size))
	return r.AppendEncoded(b)
}
