//go:build deploy

package machines

import (
	"strings"

	"raftboard/internal/wan"
)

// Separate puts links between the named machines, in the order of links' host numbers, until the test ends.
// They still reach all other machines through the bridge.
func (n *Network) Separate(links wan.Links, names ...string) *wan.Network {
	n.t.Helper()
	far := wan.New(links)
	n.t.Cleanup(func() { check(n.t, far.Close()) })
	for _, name := range names {
		m := n.On(name)
		pid := strings.TrimSpace(m.Run("cat /run/machines/" + name + "/pid")) // only the network's own /proc knows it
		check(n.t, far.Attach("/proc/"+n.pid+"/root/proc/"+pid+"/ns/net", m.Address))
	}
	return far
}
