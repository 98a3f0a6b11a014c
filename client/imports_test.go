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
	}
	own := map[string]bool{"raftboard/client": true, "raftboard/fsm/pb": true, "raftboard/transport/pb": true,
		"raftboard/internal/fence": true, "raftboard/transport/inprocess": true, "raftboard/client/modeltext": true,
		"raftboard/internal/platform": true, "raftboard/internal/nextstep": true, "raftboard/internal/concurrent": true,
		"raftboard/internal/jsonscan": true, "raftboard/internal/errcode": true, "raftboard/client/tooldef": true, "raftboard/internal/hint": true,
		"raftboard/fsm/attachname": true, "raftboard/client/subkey": true, "raftboard/transport/invite": true, "raftboard/client/profile": true, "raftboard/transport/egress": true,
		"raftboard/transport/certs":        true, // TLS: the standard library and gRPC
		"raftboard/client/worker/workpath": true, "raftboard/client/partway": true, "raftboard/client/worker/workerlimit": true, "raftboard/client/keyset": true,
		"raftboard/client/worker/attachfile": true, "raftboard/client/worker/kept": true, "raftboard/internal/units": true, "raftboard/client/triggertext": true,
		"raftboard/transport/transfer": true, "raftboard/client/worker/joblog": true, "raftboard/client/worker/redraw": true, "raftboard/fsm/logtail": true, "raftboard/client/worker/secrets": true, "raftboard/client/recipient": true,
		"raftboard/client/worker/steps":      true,
		"raftboard/internal/testing/planted": true} // of the fault tests: empty without their build tag
	own["raftboard/transport/samecluster"] = true
	own["raftboard/internal/lazyregexp"] = true
	own["raftboard/fsm/counts"] = true
	own["raftboard/client/worker/failkind"] = true
	own["raftboard/client/worker/posts"] = true
	own["raftboard/client/worker/diskname"] = true
	own["raftboard/client/itemname"] = true
	own["raftboard/fsm/leaseinfo"] = true
	own["raftboard/fsm/lineage"] = true
	own["raftboard/fsm/marktext"] = true
	own["raftboard/fsm/duetime"] = true
	own["raftboard/transport/filearchive"] = true
	seen := 0
	for path := range strings.FieldsSeq(string(out)) {
		if own[path] {
			seen++
			continue
		}
		fine := false
		for _, prefix := range allowed {
			fine = fine || path == prefix || strings.HasPrefix(path, prefix+"/")
		}
		if !fine {
			t.Errorf("client depends on %s", path)
		}
	}
	if seen != len(own) {
		t.Errorf("%d of our packages listed, want %d: is the list right?", seen, len(own))
	}
}
