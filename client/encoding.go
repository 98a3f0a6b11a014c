package client

import (
	"context"
	"strings"
	"unicode/utf8"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"

	boardpb "raftboard/fsm/pb"
)

// checkEncoding refuses a request with a string that is not UTF-8. gRPC cannot encode it, and would
// break the stream that other calls share, at every try.
func (c *Client) checkEncoding(request proto.Message) error {
	buffer := c.buffers.Get().(*[]byte)
	defer c.buffers.Put(buffer)
	var err error
	*buffer, err = proto.MarshalOptions{}.MarshalAppend((*buffer)[:0], request) // much faster than the walk below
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
