package grpcapi

import (
	"context"
	"time"

	"google.golang.org/grpc"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/attachments"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

// transferStall is how long a caller may keep one message of a transfer waiting.
const transferStall = 5 * time.Minute

// AttachmentsFace serves the transfers of files.
type AttachmentsFace struct {
	wirepb.UnimplementedAttachmentsServer
	Board       *BoardFace
	Attachments *attachments.Service
	encoder     transfer.Encoder
}

// transferStream ends a transfer whose caller has stalled, because a node runs only a limited number of transfers at once.
type transferStream struct {
	grpc.ServerStream
	stalled context.CancelFunc // makes serve end the call
	buffer  []byte             // reused for the data of each message
	unread  []byte             // the part of the last message's data that Read has not returned yet
}

// inTime sends or receives one message, and ends the transfer if that takes longer than transferStall.
func (t *transferStream) inTime(move func(any) error, message any) error {
	defer time.AfterFunc(transferStall, t.stalled).Stop()
	return move(message)
}

// Read returns the data of an upload.
func (t *transferStream) Read(into []byte) (int, error) {
	if len(t.unread) == 0 {
		var request wirepb.UploadRequest
		// A Piece decodes the message's data, which is its field number 2, into a buffer that is reused.
		if err := t.inTime(t.RecvMsg, transfer.Piece{Message: &request, Field: 2, Data: &request.Data, Buffer: &t.buffer}); err != nil {
			return 0, err
		}
		t.unread = request.Data
	}
	n := copy(into, t.unread)
	t.unread = t.unread[n:]
	return n, nil
}

func sendOn[M any](t *transferStream) func(*M) error {
	return func(m *M) error { return t.inTime(t.SendMsg, m) }
}

// serve authenticates the caller and runs the work. It does both in another goroutine, so that the handler can return at any
// time: nothing else ends a blocked send or receive. failure wraps a refusal in the stream's type of message.
func (f *AttachmentsFace) serve(stream grpc.ServerStream, failure func(*boardpb.Result) any, work func(*transferStream, *boardpb.Actor) *boardpb.Result) error {
	stalled, cancel := context.WithCancel(stream.Context())
	defer cancel()
	t := &transferStream{ServerStream: stream, stalled: cancel}
	done := make(chan error, 1)
	go func() {
		actor, refused := f.Board.Auth.ResolveActor(stream.Context())
		if refused == nil {
			refused = f.Board.Paces.TakeFor(actor, nil) // the caller's rate limit
		}
		if refused == nil {
			// Survives turns a panic of the work into a refusal.
			refused = f.Board.Service.Survives(func() *boardpb.Result { return work(t, actor) })
		}
		if refused != nil {
			done <- t.inTime(t.SendMsg, failure(refused))
		}
		close(done)
	}()
	select {
	case err := <-done:
		return err
	case <-stalled.Done():
		return refusal.StatusOf(refusal.NotDone("the transfer has stalled", "continue it"), nil)
	case <-f.Board.Member.Draining:
		return refusal.StatusOf(f.Board.Member.NotDraining(), nil)
	}
}

// Upload stores a file.
func (f *AttachmentsFace) Upload(stream grpc.BidiStreamingServer[wirepb.UploadRequest, wirepb.UploadResponse]) error {
	failure := func(r *boardpb.Result) any { return &wirepb.UploadResponse{Failure: r} }
	return f.serve(stream, failure, func(t *transferStream, actor *boardpb.Actor) *boardpb.Result {
		var first wirepb.UploadRequest
		if t.inTime(t.RecvMsg, &first) != nil || first.Start == nil || len(first.Data) > 0 {
			return refusal.BadField("start", "the upload does not begin with its start", "send the start alone, and the data once it is accepted")
		}
		return f.Attachments.Upload(t.Context(), actor, first.Start, t, sendOn[wirepb.UploadResponse](t))
	})
}

// Download sends a file.
func (f *AttachmentsFace) Download(request *wirepb.DownloadRequest, stream grpc.ServerStreamingServer[wirepb.DownloadResponse]) error {
	failure := func(r *boardpb.Result) any { return &wirepb.DownloadResponse{Failure: r} }
	return f.serve(stream, failure, func(t *transferStream, actor *boardpb.Actor) *boardpb.Result {
		return f.Attachments.Download(t.Context(), actor, request, func(m *wirepb.DownloadResponse) error {
			encoded, err := f.encoder.Encode(m)
			if err != nil {
				return err
			}
			return t.inTime(t.SendMsg, encoded)
		})
	})
}

// Check names the files that the store has lost.
func (f *AttachmentsFace) Check(request *wirepb.CheckAttachmentsRequest, stream grpc.ServerStreamingServer[wirepb.CheckAttachmentsResponse]) error {
	failure := func(r *boardpb.Result) any { return &wirepb.CheckAttachmentsResponse{Failure: r} }
	return f.serve(stream, failure, func(t *transferStream, actor *boardpb.Actor) *boardpb.Result {
		return f.Attachments.Check(t.Context(), actor, request, sendOn[wirepb.CheckAttachmentsResponse](t))
	})
}
