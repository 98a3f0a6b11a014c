//go:build deploy

package machines

import (
	"os/exec"
	"strings"
	"time"

	"raftboard/jepsen/wan"
)

// Separate puts simulated long-distance links between the named machines until the test ends. The parameter links identifies each
// machine by its position in names. The machines still reach all others through the network's bridge.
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

// BehindProxy starts tinyproxy on the machine "proxy". It cuts the machine "worker" off from all others, except for
// a link of 10 Mbit/s to the proxy.
func (n *Network) BehindProxy() *wan.Network {
	n.t.Helper()
	n.On("proxy").WriteFile("tinyproxy.conf", "Port 3128\nTimeout 600\nLogLevel Connect\n")
	n.On("proxy").Run(Tool(n.t, "tinyproxy") + " -d -c tinyproxy.conf &>>/var/lib/standins/journal &")
	thin := n.Separate(wan.Uniform(wan.Shape{Delay: 15 * time.Millisecond, Rate: 10 * wan.Megabit}), "worker", "proxy")
	worker := n.On("worker")
	worker.Run("ip link delete eth0; export HTTPS_PROXY=http://proxy:3128")
	worker.Eventually("curl --silent --insecure --fail https://n1:8972/ui/")
	worker.Run("curl --noproxy '*' https://n1:8972/ui/ || status=$?; [[ $status == 7 ]]") // 7: curl could not connect
	return thin
}

// Tool returns the path of a program that tools/deploy.sh fetches, as a shell word.
func Tool(t T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatalf("run this test with tools/deploy.sh, which fetches %s: %v", name, err)
	}
	return Quote(path)
}
