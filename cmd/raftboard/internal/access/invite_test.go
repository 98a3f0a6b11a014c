package access

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftboard/client/profile"
	"raftboard/transport/certs"
)

func TestInviteDoesNotGuessBetweenAProfileAndTheNodeOfAnotherCluster(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	node, elsewhere := t.TempDir(), t.TempDir()
	for _, dir := range []string{node, elsewhere} {
		authority, err := certs.NewAuthority("test")
		must(err)
		must(authority.WriteBundle(filepath.Join(dir, "ca.crt")))
	}
	port, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	must(os.WriteFile(filepath.Join(node, "access.json"), fmt.Appendf(nil, `{"endpoint":%q,"cacert":"ca.crt"}`, port.Addr()), 0o600))

	same, other := profile.Profile{Name: "same", Dir: node}, profile.Profile{Name: "other", Dir: elsewhere}
	must(refuseTwoClusters(t.Context(), same, node))
	must(refuseTwoClusters(t.Context(), other, elsewhere)) // no node has started there
	if err := refuseTwoClusters(t.Context(), other, node); err == nil || !strings.Contains(err.Error(), "another cluster") {
		t.Errorf("beside a running node: %v", err)
	}
	must(port.Close())
}
