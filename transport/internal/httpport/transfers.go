package httpport

import (
	"context"
	"io"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Upload implements inprocess.Transfers.
func (c *inProcessConn) Upload(ctx context.Context, start *wirepb.UploadStart, body io.Reader, send func(*wirepb.UploadResponse) error) *boardpb.Result {
	own := &wirepb.UploadStart{} // admit copies start into it, so that the node has a request of its own
	if refused := c.admit(own, start); refused != nil {
		return refused
	}
	return c.port.Attachments.Upload(ctx, c.actor, own, body, send)
}

// Download implements inprocess.Transfers.
func (c *inProcessConn) Download(ctx context.Context, request *wirepb.DownloadRequest, send func(*wirepb.DownloadResponse) error) *boardpb.Result {
	own := &wirepb.DownloadRequest{}
	if refused := c.admit(own, request); refused != nil {
		return refused
	}
	return c.port.Attachments.Download(ctx, c.actor, own, send)
}
