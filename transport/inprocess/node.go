package inprocess

import (
	"context"
	"io"
	"net/http"

	"google.golang.org/grpc"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Gateway serves a node's HTTP port. The node closes it when it stops.
type Gateway interface {
	http.Handler
	Close()
}

// Node is what a gateway sees of its node.
type Node interface {
	Version() string
	// IsOwnHost tells whether callers may reach this node under a host name or IP address.
	IsOwnHost(host string) bool
	// ProxyHosts are the names under which the operator has said that a proxy serves this node.
	ProxyHosts() []string
	// Authorities returns the certificates of the trusted authorities as PEM, or nil without TLS.
	Authorities() []byte
	// ClusterID refuses while the node belongs to no cluster.
	ClusterID() (string, *boardpb.Result)
	// Members is cheap enough for every request. It is nil while the node starts.
	Members() *Members
	// Stopping is closed when the node takes no more requests.
	Stopping() <-chan struct{}
	// Authenticate checks the credential of a request that came to the node's HTTP port.
	// With authentication off, a caller that states no name is called defaultName.
	Authenticate(r *http.Request, defaultName string) (Conn, *boardpb.Actor, *boardpb.Result)
}

// Conn calls the node with one credential, which the node checks again at each call.
type Conn interface {
	// Apply and Read return refusals inside the response, which belongs to the caller. In the answer to a work batch, that holds
	// only for the Results themselves and their ended leases. What else they point to may be the state's, and must not be changed.
	Apply(context.Context, *wirepb.ApplyRequest) *wirepb.ApplyResponse
	Read(context.Context, *wirepb.ReadRequest) *wirepb.ReadResponse
	// Watch calls send for one message after the other, and never after it has returned. Other
	// watchers share the messages, so send must not change them. The result says why the node ended
	// the watch; it is nil if ctx ended or send failed.
	Watch(ctx context.Context, request *wirepb.WatchRequest, send func(*wirepb.WatchResponse) error) *boardpb.Result
	// Invoke makes a unary call of the Cluster service.
	Invoke(ctx context.Context, method string, request, reply any, opts ...grpc.CallOption) error
}

// Transfers is the service Attachments, which a node's Conn implements too. Its methods call send as Conn.Watch does,
// and send must not keep a message's data. They return nil only if they have finished.
type Transfers interface {
	// Upload reads body only after it has sent a response that says accepted.
	Upload(ctx context.Context, start *wirepb.UploadStart, body io.Reader, send func(*wirepb.UploadResponse) error) *boardpb.Result
	Download(ctx context.Context, request *wirepb.DownloadRequest, send func(*wirepb.DownloadResponse) error) *boardpb.Result
}

// AttachmentsHeader, with the value "true", says that an HTTP caller can work on items that have files.
const AttachmentsHeader = "Raftboard-Attachments"
