//go:build deploy

package runbooks

import "testing"

func TestLostWrites(t *testing.T) {
	c := start(t, "docs/lost-writes.md")
	const claim = "raftboard claim claims/job --takeover -o 'template={{.generation}}' --token-file worker.token"
	c.Eventually("raftboard token create leaked -o json > leaked.json; grep -oP '\"token\": *\"\\K[^\"]+' leaked.json > leaked.token")
	c.wantData(nodes...)
	c.On("n2").Run("systemctl stop raftboard; cp -a /var/lib/raftboard /var/lib/copy; systemctl start raftboard")
	c.wantData("n2")
	c.On("n3").Run("systemctl stop raftboard")
	c.wantData("n1", "n2")
	c.Eventually(claim)
	c.Eventually("raftboard token revoke $(grep -oP '\"id\": *\"\\K[^\"]+' leaked.json)")
	c.wantData("n1", "n2")
	c.On("n1").Run("systemctl stop raftboard")
	c.On("n2").Run("systemctl stop raftboard; rm -r /var/lib/raftboard/*; cp -a /var/lib/copy/. /var/lib/raftboard; systemctl start raftboard")
	c.On("n3").Run("systemctl start raftboard")
	c.Eventually(claim + " > other-generation")
	c.Eventually("raftboard get facts/count --token-file leaked.token")

	c.On("n1").Run("systemctl start raftboard || true")
	c.Eventually("(raftboard status 2>&1 || true) | grep 'lacks acknowledged writes'")
	c.Eventually("! raftboard status --check > check && grep 'lacks acknowledged writes' check")
	c.Eventually("for node in n1 n2 n3; do ssh $node journalctl; done | grep 'this node stops'")
	c.wantText(c.follow("1. Find the node that has the writes"), "acknowledged writes are missing")
	c.follow("2. Rebuild the cluster from that node")
	c.wantData(nodes...)
	c.Eventually("test $(" + claim + ") -gt $(<other-generation)")
	c.wantRefusal("raftboard get facts/count --token-file leaked.token", "revoked")
}
