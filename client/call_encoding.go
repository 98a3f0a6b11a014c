package client

import (
	"context"
	"strings"
	"unicode/utf8"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"

	boardpb "raftboard/fsm/pb"
)

// checkEncoding refuses a request with a string that is not UTF-8. gRPC cannot encode such a request, so every try would break the
// stream that the call shares with other calls.
func (c *Client) checkEncoding(request proto.Message) error {
	_, err := proto.Marshal(request)
	return encodingError(request, err)
}

// The protobuf field numbers of a write and of a read in a SessionRequest.
const (
	applyField = 10
	readField  = 11
)

// encode checks a call as checkEncoding does, and keeps its bytes for every try.
func (r *request) encode() (err error) {
	field, call := protowire.Number(applyField), proto.Message(r.apply)
	if r.read != nil {
		field, call = readField, r.read
	}
	size := proto.Size(call)
	head := protowire.AppendVarint(protowire.AppendTag(make([]byte, 0, size+packedExtra), field, protowire.BytesType), uint64(size))
	r.encoded, err = proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(head, call)
	return encodingError(call, err)
}

// encodingError names the field for which a request could not be encoded.
func encodingError(request proto.Message, err error) error {
	if err == nil {
		return nil
	}
	res := &boardpb.Result{Code: boardpb.Code_CODE_BAD_ENCODING, Proposed: boardpb.Proposed_PROPOSED_NO,
		Message: err.Error(), Hint: "convert the text to UTF-8 first"}
	_ = protorange.Range(request.ProtoReflect(), func(at protopath.Values) error {
		if text, _ := at.Index(-1).Value.Interface().(string); utf8.ValidString(text) {
			return nil
		}
		path := at.Path.String()
		res.Field = path[strings.LastIndexByte(path, '.')+1:]
		res.Message = res.Field + " is not UTF-8"
		return protorange.Terminate
	})
	return &Error{Result: res}
}

// checkUnary applies checkEncoding to every unary call.
func (c *Client) checkUnary(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	if err := c.checkEncoding(request.(proto.Message)); err != nil {
		return err
	}
	return invoke(ctx, method, request, reply, conn, opts...)
}
