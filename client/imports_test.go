package client_test

import (
	"os/exec"
	"strings"
	"testing"

	"raftboard/internal/testing/needs"
)

// The client of a library's users must not drag the server in: gRPC, protobuf, the error
// details and our messages are all it may need (DESIGN 14).
func TestTheClientImportsNothingButGRPCProtobufAndOurMessages(t *testing.T) {
	needs.Programs(t, "go")
	out, err := exec.Command("go", "list", "-deps", "-f", "{{if not .Standard}}{{.ImportPath}}{{end}}", "raftboard/client").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	allowed := []string{
		"google.golang.org/grpc", "google.golang.org/protobuf", "google.golang.org/genproto/googleapis/rpc",
		"golang.org/x/net", "golang.org/x/sys", "golang.org/x/text", // of gRPC itself
		"raftboard", // imports_test.go at the top keeps the server's packages out
	}
	for path := range strings.FieldsSeq(string(out)) {
		fine := false
		for _, prefix := range allowed {
			fine = fine || path == prefix || strings.HasPrefix(path, prefix+"/")
		}
		if !fine {
			t.Errorf("client depends on %s", path)
		}
	}
}
