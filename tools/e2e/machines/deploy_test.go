//go:build deploy

package machines_test

import (
	"fmt"
	"strings"
	"testing"

	"raftboard/tools/e2e/machines"
)

const page = machines.DeployPage

func contains(t *testing.T, output, want string) {
	t.Helper()
	if !strings.Contains(output, want) {
		t.Errorf("%q is missing from:\n%s", want, output)
	}
}

func refuses(t *testing.T, m *machines.Machine, script, want string) string {
	t.Helper()
	output, err := m.Try(script)
	if err == nil {
		t.Fatalf("this succeeded: %s\n%s", script, output)
	}
	contains(t, output, want)
	return output
}

func TestYourOwnAuthorityGivesThreeSecuredNodes(t *testing.T) {
	t.Parallel()
	n := machines.OwnAuthorityCluster(t)
	workstation := n.On("workstation")
	contains(t, workstation.Follow(page, "4. Use the cluster"), `"principal":"worker-1"`)
	contains(t, workstation.Run("curl --fail --cacert certs/ca.crt https://n1:8972/ui/"), "<html")
	refuses(t, workstation, "curl --fail --cacert certs/ca.crt https://n1:8972/v1/whoami", "401")

	workstation.Run(`openssl req -new -newkey ed25519 -nodes -subj /CN=plain -keyout plain.key |
		openssl x509 -req -CA certs/ca.crt -CAkey certs/ca.key -set_serial 1 -out plain.crt`)
	contains(t, workstation.Run("raftboard cert show plain.crt"), "clients")
	refuses(t, workstation, "env -u RAFTBOARD_TOKEN_FILE raftboard token create other --role operator --cert plain.crt --key plain.key", "unauthenticated")

	n.On("n1").Destroy()
	contains(t, workstation.Eventually("raftboard get facts/hello"), "world")
}

func TestNodesOnTheirHostNamesFindAPeerThatResolvesLateAndMoves(t *testing.T) {
	t.Parallel()
	n := machines.New(t, "workstation", "n1", "n2", "n3")
	workstation, late := n.On("workstation"), n.On("n3")
	workstation.Follow(page, "1. Issue certificates")
	late.SetResolvable(false)
	serve := strings.TrimSpace(machines.Blocks(t, page, "Without the package")[0])
	start := "cd /etc/raftboard; " + serve + " --admin-addr $(hostname):8973 &>>/var/lib/standins/journal & echo $! >pid"
	for _, name := range []string{"n1", "n2", "n3"} {
		n.On(name).Run(start)
	}
	n.On("n1").Eventually("curl --silent n1:8973/readyz | grep 'n3 at n3:8970 has not accepted'")
	late.SetResolvable(true)
	workstation.Follow(page, "3. Create the first token")
	workstation.Eventually("raftboard status --check")
	workstation.Follow(page, "4. Use the cluster")
	refuses(t, workstation, "curl n1:8973/livez", "(7)") // the admin port stays on loopback

	late.Run(stop)
	late.ChangeAddress()
	late.Run(start)
	workstation.Eventually("raftboard status --check")
}

func TestNodesWorkOnLinkLocalAddresses(t *testing.T) {
	t.Parallel()
	n := machines.New(t, "n1", "n2")
	n.On("n1").Run("raftboard cert ca; scp ca.crt ca.key n2:")
	for i, name := range []string{"n1", "n2"} {
		n.On(name).Run(fmt.Sprintf("ip=fe80::%d", i+1) + `
			ip address add $ip/64 dev eth0 nodad
			raftboard cert issue --name node --host $ip%eth0
			raftboard serve --data-dir data --grpc-addr [$ip%eth0]:8970 --raft-addr [$ip%eth0]:8971 --bootstrap-expect 2 \
				--join [fe80::1%eth0]:8970,[fe80::2%eth0]:8970 --tls-ca ca.crt --tls-cert node.crt --tls-key node.key &>/var/lib/standins/journal &`)
	}
	n.On("n1").Eventually("raftboard token create admin --endpoints [fe80::2%eth0]:8970 --cacert ca.crt --cert node.crt --key node.key")
}

func TestALoneNodeOnAWildcardTakesMembersOnlyOnceItAdvertises(t *testing.T) {
	t.Parallel()
	n := machines.New(t, "n1", "n2")
	restartWith := func(name, settings string) {
		n.On(name).Run(`printf 'RAFTBOARD_%s\n' AUTH=off UNSAFE_NO_AUTH_ON_NETWORK=true GRPC_ADDR=0.0.0.0:8970 RAFT_ADDR=0.0.0.0:8971 ` +
			settings + " >>/etc/raftboard/raftboard.env; systemctl restart raftboard")
	}
	restartWith("n1", "BOOTSTRAP_EXPECT=1")
	restartWith("n2", "JOIN=n1:8970 ADVERTISE=n2")
	n.On("n2").Eventually("curl --silent localhost:8973/readyz | grep 'restart n1 with --advertise'")
	restartWith("n1", "ADVERTISE=n1")
	n.On("n2").Eventually("curl --fail localhost:8973/readyz")
}
