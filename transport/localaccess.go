package transport

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"raftboard/internal/platform"
	"raftboard/node"
	"raftboard/transport/certs"
	"raftboard/transport/internal/enroll"
	"raftboard/transport/internal/wire"
)

const accessFile = "access.json"

// LocalAccess lets a command on a node's machine call that node. The command uses the node's own certificate, which has the
// rights of an operator.
type LocalAccess struct {
	Endpoint   string
	ServerName string
	TLS        certs.Paths
}

// accessRecord is the content of accessFile. It holds no secret. Relative paths start at the data directory, which may be mounted
// anywhere.
type accessRecord struct {
	Endpoint   string `json:"endpoint"`
	ServerName string `json:"server_name"`
	CA         string `json:"cacert"`
	Cert       string `json:"cert"`
	Key        string `json:"key"`
}

// ReadLocalAccess reads what the node of a data directory wrote when it last started with TLS. The error wraps
// fs.ErrNotExist if no such node has started there yet.
func ReadLocalAccess(dataDir string) (LocalAccess, error) {
	path := filepath.Join(dataDir, accessFile)
	text, err := platform.ReadFile(path)
	if err != nil {
		return LocalAccess{}, err
	}
	var r accessRecord
	if err := json.Unmarshal(text, &r); err != nil || r.Endpoint == "" {
		return LocalAccess{}, fmt.Errorf("%s is damaged; restart the node, which writes it again", path)
	}
	for _, file := range []*string{&r.CA, &r.Cert, &r.Key} {
		if !filepath.IsAbs(*file) {
			*file = filepath.Join(dataDir, *file)
		}
	}
	return LocalAccess{Endpoint: r.Endpoint, ServerName: r.ServerName, TLS: certs.Paths{CA: r.CA, Cert: r.Cert, Key: r.Key}}, nil
}

func (s *Server) writeLocalAccess() error {
	r := accessRecord{Endpoint: s.GRPCAddr(), ServerName: "localhost"}
	if _, port, _ := net.SplitHostPort(r.Endpoint); wire.Wildcard(r.Endpoint) {
		r.Endpoint = net.JoinHostPort("127.0.0.1", port)
	}
	// A node that issues its own certificate keeps the files in its data directory, so their paths are relative. Without a
	// renewer, the files are the operator's and may lie anywhere.
	paths := enroll.Store(".").Paths()
	if s.renewer == nil {
		paths = s.cfg.TLS
		for _, file := range []*string{&paths.CA, &paths.Cert, &paths.Key} {
			whole, err := filepath.Abs(*file)
			if err != nil {
				return err
			}
			*file = whole
		}
		// Choose a server name that the operator's certificate holds. Names returns nil if it holds the given one.
		if host, _, _ := net.SplitHostPort(s.member.Self.GrpcAddr); s.wire.Files.Names(host) == nil {
			r.ServerName = host
		} else if s.wire.Files.Names(r.ServerName) != nil {
			r.ServerName = "" // the address of the endpoint may be in the certificate
		}
	}
	r.CA, r.Cert, r.Key = paths.CA, paths.Cert, paths.Key
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	text = append(text, '\n')
	path := filepath.Join(s.cfg.DataDir, accessFile)
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, text) {
		return nil
	}
	return node.ReplaceFile(path, text)
}
