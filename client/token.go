package client

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"raftboard/client/profile"
	boardpb "raftboard/fsm/pb"
)

// tokens is where the token of a client comes from. A file is read for each new stream and each call
// beside one, so that a token can be replaced while the client works.
type tokens struct {
	text, file string
	source     func() (string, error)
}

func (t tokens) given() bool { return t.text+t.file != "" || t.source != nil }

// needTLS is false for the token of a job, which also confines it on a cluster without TLS. There it opens nothing that is not open to all.
func (t tokens) needTLS() bool { return t.given() && (t.file != "" || !boardpb.IsJobToken(t.text)) }

// current is the token to use now.
func (t tokens) current() (string, error) {
	if t.text+t.file == "" && t.source != nil {
		return t.source()
	}
	if t.file == "" {
		return t.text, nil
	}
	text, err := profile.ReadTokenFile(t.file)
	if err != nil {
		return "", err
	}
	if text == "" { // a shell empties it before the command runs that writes the next token
		return "", fmt.Errorf("the token file %s is empty", t.file)
	}
	return text, nil
}

// option has gRPC send the token with each call and each new stream, if there is one.
func (t tokens) option() grpc.DialOption {
	if !t.given() {
		return grpc.EmptyDialOption{}
	}
	return grpc.WithPerRPCCredentials(t)
}

// GetRequestMetadata and RequireTransportSecurity make it credentials of gRPC (credentials.PerRPCCredentials).
func (t tokens) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	token, err := t.current()
	if err != nil {
		return nil, status.Error(codes.Unavailable, err.Error()) // gRPC would say unauthenticated, and that is final
	}
	if token == "" {
		return nil, nil
	}
	return map[string]string{"authorization": "Bearer " + token}, nil
}

// RequireTransportSecurity: whoever reads a token has it.
func (t tokens) RequireTransportSecurity() bool { return t.needTLS() }

// replaced tells whether a refusal is about a token that another one has taken the place of since: then
// it is worth one more try, and else none.
func (t tokens) replaced(used string, err error) bool {
	var e *Error
	if !errors.As(err, &e) || e.Result.Code != boardpb.Code_CODE_UNAUTHENTICATED {
		return false
	}
	now, err := t.current()
	return err != nil || now != used // which cannot be read is being written
}

var errTokenReplaced = errors.New("the token was replaced: the next session brings the new one")
