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
		"raftboard/internal/model/fence": true, "raftboard/internal/network/inprocess": true, "raftboard/internal/model/modeltext": true,
		"raftboard/internal/system/platform": true, "raftboard/internal/errors/nextstep": true, "raftboard/internal/system/concurrent": true,
		"raftboard/internal/format/jsonscan": true, "raftboard/internal/errors/errcode": true, "raftboard/internal/model/tooldef": true, "raftboard/internal/errors/hint": true,
		"raftboard/fsm/attachname": true, "raftboard/internal/keys/subkey": true, "raftboard/internal/login/invite": true, "raftboard/internal/login/profile": true, "raftboard/internal/network/egress": true,
		"raftboard/transport/certs":          true, // TLS: the standard library and gRPC
		"raftboard/internal/worker/workpath": true, "raftboard/internal/errors/partway": true, "raftboard/internal/worker/workerlimit": true, "raftboard/internal/keys/keyset": true,
		"raftboard/internal/worker/attachfile": true, "raftboard/internal/worker/kept": true, "raftboard/internal/format/units": true, "raftboard/internal/format/triggertext": true,
		"raftboard/internal/network/transfer": true, "raftboard/internal/worker/joblog": true, "raftboard/internal/worker/redraw": true, "raftboard/fsm/logtail": true, "raftboard/internal/worker/secrets": true, "raftboard/internal/messages/recipient": true,
		"raftboard/internal/worker/steps":    true,
		"raftboard/internal/testing/planted": true} // of the fault tests: empty without their build tag
	own["raftboard/internal/network/samecluster"] = true
	own["raftboard/internal/system/lazyregexp"] = true
	own["raftboard/fsm/counts"] = true
	own["raftboard/internal/worker/failkind"] = true
	own["raftboard/internal/worker/posts"] = true
	own["raftboard/internal/worker/diskname"] = true
	own["raftboard/internal/keys/itemname"] = true
	own["raftboard/fsm/leaseinfo"] = true
	own["raftboard/fsm/lineage"] = true
	own["raftboard/fsm/marktext"] = true
	own["raftboard/fsm/duetime"] = true
	own["raftboard/internal/format/filearchive"] = true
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
