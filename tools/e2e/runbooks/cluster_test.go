//go:build deploy

package runbooks

import (
	"fmt"
	"strings"
	"testing"

	"raftboard/tools/e2e/machines"
)

var nodes = []string{"n1", "n2", "n3"}

// cluster is three nodes with data, a worker's token, and the runbook under test. Commands run on the workstation.
type cluster struct {
	*machines.Network
	*machines.Machine
	t     *testing.T
	page  string
	facts int // how many were appended
}

// start follows docs/deploy.md with the package. Each setting is a line of every node's raftboard.env.
func start(t *testing.T, page string, settings ...string) *cluster {
	t.Parallel()
	return fill(t, machines.SecuredCluster(t, settings...), page)
}

func fillWithOwnAuthority(t *testing.T, n *machines.Network, page string) *cluster {
	n.On("workstation").Run("unset ${!RAFTBOARD_*}") // whoever is paged opens a new terminal
	n.On("workstation").Follow(machines.DeployPage, "In a new terminal")
	return fill(t, n, page)
}

func fill(t *testing.T, n *machines.Network, page string) *cluster {
	c := &cluster{Network: n, Machine: n.On("workstation"), t: t, page: page}
	c.Follow("docs/operate.md", "Before you start")
	c.Eventually(`raftboard token create worker > worker.token`)
	c.wantData(nodes...)
	return c
}

func (c *cluster) follow(headings ...string) (output string) {
	c.t.Helper()
	for _, heading := range headings {
		output += c.Follow(c.page, heading)
	}
	return output
}

// wantData appends one more fact as the worker, and then reads all of them at each of the nodes.
func (c *cluster) wantData(at ...string) {
	c.t.Helper()
	c.facts++
	c.Eventually(fmt.Sprintf("raftboard append facts/count %d --token-file worker.token --endpoints %s:8970", c.facts, at[0]))
	for _, node := range at {
		c.Eventually(fmt.Sprintf(`raftboard history facts/count -o jsonl --consistency stale --endpoints %s:8970 |
			grep -oP '"value":\K\d+' | sort -nu | diff - <(seq %d)`, node, c.facts))
	}
}

func (c *cluster) wantText(output, text string) {
	c.t.Helper()
	if !strings.Contains(output, text) {
		c.t.Fatalf("%q is missing in:\n%s", text, output)
	}
}

func (c *cluster) wantRefusal(script, text string) {
	c.t.Helper()
	output, err := c.Try(script)
	if err == nil {
		c.t.Fatalf("%s succeeded:\n%s", script, output)
	}
	c.wantText(output, text)
}

// replaceMachines puts fresh machines in the place of the named ones.
func (c *cluster) replaceMachines(names ...string) {
	for _, name := range names {
		c.On(name).Destroy()
		c.Add(name)
	}
}
