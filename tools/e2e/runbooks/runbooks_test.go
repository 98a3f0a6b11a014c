//go:build deploy

package runbooks

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/tools/e2e/machines"
)

func TestLostMajority(t *testing.T) {
	c := start(t, "docs/lost-majority.md")
	const claim = "raftboard claim claims/job --takeover -o 'template={{.generation}}' --token-file worker.token"
	c.Eventually(claim + "; export incarnation=$(raftboard board describe -o 'template={{.incarnation}}')")
	c.wantData("n3")
	c.On("n3").Run("systemctl stop raftboard")
	c.wantRefusal("ssh n3 raftboard recover --yes", "the majority may not be lost")
	c.Eventually(claim + " > missed-generation")
	c.On("n1").Run("systemctl kill -s KILL raftboard; systemctl stop raftboard")
	c.replaceMachines("n2")

	c.wantText(c.follow("1. Look at the survivor"), "voters n1,n2,n3")
	c.wantRefusal("ssh n3 raftboard recover", "NODE n3")
	c.follow("2. Recover it")
	c.On("n3").Run(`cd /var/lib/raftboard; test -d before-recovery-*/raft -a -e tls/ca.key -a -d backups; cd; test -z "$(find /var/lib/raftboard ! -user raftboard)"`)
	c.wantData("n3")
	c.Eventually("test $(" + claim + ") -gt $(<missed-generation)")
	c.wantRefusal("raftboard append facts/stale 1 --incarnation $incarnation", "reset")

	c.On("n1").Eventually("systemctl start raftboard || true; journalctl | grep 'replaced by a recovery'")
	c.follow("If a lost node returns")
	c.Run("export lost=n2")
	c.follow("3. Go back to three nodes")
	c.On("n3").Destroy()
	c.wantData("n1", "n2")
}

func TestUpgradeAndReturn(t *testing.T) {
	t.Parallel()
	build := exec.Command(filepath.Join(machines.Repository(t), "tools/compat.sh"), "binary")
	build.Stderr = os.Stderr
	paths, err := build.Output()
	if err != nil {
		t.Fatal(err)
	}
	releases := strings.Split(strings.TrimSpace(string(paths)), "\n")
	for i, path := range releases {
		t.Run(filepath.Base(path), func(t *testing.T) {
			t.Parallel()
			upgrade := upgradeAndReturn
			if mustStop(path) {
				upgrade = upgradeByStopping
			}
			c := upgrade(t, machines.Quote(path))
			if i == len(releases)-1 { // by now the clusters are alike
				letTheNodesManageTheirCertificates(c)
			}
		})
	}
}

// mustStop recognises the binaries of the releases before 0.6.0 by their commits.
func mustStop(binary string) bool {
	return slices.ContainsFunc([]string{"0e6eedc", "c093288", "ba2b6814", "8d589a3a", "be96e021"},
		func(commit string) bool { return strings.Contains(filepath.Base(binary), commit) })
}

// deployRelease deploys and fills a cluster with a release on all machines. It then upgrades only the workstation, and gives it
// the new package.
func deployRelease(t *testing.T, released string) *cluster {
	n := machines.New(t, "workstation", "n1", "n2", "n3")
	n.On("workstation").Run("cp /usr/bin/raftboard raftboard.new; install " + released + " /usr/bin/raftboard")
	for _, node := range nodes {
		n.On(node).Run("install " + released + " /usr/bin/raftboard")
	}
	n.DeployWithOwnAuthority()
	c := fillWithOwnAuthority(t, n, "docs/upgrade.md")
	c.Run("install raftboard.new /usr/bin/raftboard")
	// The machines have the rest of the real package already.
	c.WriteFile("deb/DEBIAN/control", "Package: raftboard\nVersion: 2\nArchitecture: all\nMaintainer: test\nDescription: the new binary\n")
	c.Run("install -D /usr/bin/raftboard deb/usr/bin/raftboard; dpkg-deb -Znone --build deb raftboard.deb")
	return c
}

func upgradeByStopping(t *testing.T, released string) *cluster {
	c := deployRelease(t, released)
	c.follow("From a release before 0.6.0")
	c.Eventually("raftboard status | grep 'healthy.*3/3 voters'")
	c.wantData(nodes...)
	return c
}

func upgradeAndReturn(t *testing.T, released string) *cluster {
	c := deployRelease(t, released)
	want := func(binary, level string) {
		c.Run("for node in n1 n2 n3; do ssh $node 'cmp - /proc/$(</var/lib/standins/pid)/exe' <" + binary + "; done")
		c.wantText(c.Eventually("raftboard status"), "FEATURE LEVEL "+level)
		c.wantData(nodes...)
	}
	c.wantRefusal(machines.Blocks(t, c.page, "2. Install the new version")[0], "repeat step 1")
	c.Eventually("raftboard status | grep 'healthy.*3/3 voters'")
	level := strings.TrimSpace(c.Eventually("raftboard status -o 'template={{.level}}'"))
	c.follow("1. Prepare")
	c.follow("2. Install the new version")
	want("/usr/bin/raftboard", level)
	c.follow("Return to the old binary")
	want(released, level)
	c.follow("2. Install the new version", "3. Raise the feature level")
	want("/usr/bin/raftboard", fmt.Sprint(boardpb.MaxLevel))
	return c
}

func letTheNodesManageTheirCertificates(c *cluster) {
	c.wantRefusal("raftboard invite --node", "cannot admit a node")
	c.follow("Let the nodes manage their certificates")
	c.Run(`for node in n1 n2 n3; do
		openssl s_client -connect $node:8972 </dev/null | openssl x509 | diff - <(ssh $node openssl x509 -in /var/lib/raftboard/tls/node.crt)
	done`)
	c.Add("n4")
	c.Follow("docs/nodes.md", "Add a node")
	c.Eventually("raftboard status | grep 'healthy.*4/4 voters'")
	c.wantData("n4", "n1")
}

func TestReplaceANode(t *testing.T) {
	c := start(t, "docs/replace-node.md")
	// The first node kept its setting, lost its data, and has founded another cluster.
	c.On("n1").Run(`systemctl stop raftboard; rm -r /var/lib/raftboard/*
		echo RAFTBOARD_INIT=true >>/etc/raftboard/raftboard.env; systemctl start raftboard`)
	c.wantData("n2")
	c.follow("1. Remove the old node", "2a. If the machine still works", "3. Join with a new string")
	c.wantData("n1")

	c.replaceMachines("n1")
	c.wantData("n2")
	c.follow("1. Remove the old node", "3. Join with a new string")
	c.On("n2").Destroy()
	c.wantData("n1", "n3")

	c.Run("raftboard logout")
	c.Follow("docs/operate.md", "If no token works")
	c.wantText(c.Eventually("raftboard token whoami"), "ann")
	c.WantNoStringInLogs()
}

func TestFullDisk(t *testing.T) {
	c := start(t, "docs/full-disk.md")
	n2 := c.On("n2")
	n2.Run(`systemctl stop raftboard; mkdir /mnt/small /mnt/large
		mount -t tmpfs -o size=140m small /mnt/small; mount -t tmpfs large /mnt/large
		cp -a /var/lib/raftboard /mnt/small; mount --bind /mnt/small/raftboard /var/lib/raftboard; systemctl start raftboard`)
	fillDisk := func() {
		n2.Run("cat /dev/zero >/mnt/small/junk || true")
		c.Eventually("raftboard status | grep -E 'n2 .*(MiB are free|unreachable)'")
		c.wantData("n1", "n3")
		c.wantText(c.follow("1. See what uses the space"), "100%")
	}
	n2.Eventually("ls /var/lib/raftboard/backups/*.snap")
	fillDisk()
	n2.Run("mv /mnt/small/junk /mnt/small/raftboard/backups/raftboard-20000101T000000Z-n2-00000000.snap")
	c.follow("2a. Make room", "3. Wait for the node")
	n2.Run("rm /mnt/large/backups/raftboard-2000*.snap; ls /var/lib/raftboard/backups/*.snap")
	fillDisk()
	c.follow("2b. Or move to a larger volume", "3. Wait for the node")
	c.On("n1").Destroy()
	c.wantData("n2", "n3")
}

func TestReplaceTheAuthority(t *testing.T) {
	c := start(t, "docs/rotate-certificates.md")
	c.Run("scp n1:/var/lib/raftboard/tls/* .; cp ca.crt old-authority.crt; raftboard invite bob >bob.string")
	const bobLogsIn = "RAFTBOARD_CONFIG_DIR=bob raftboard login --file bob.string"
	c.Run(bobLogsIn)
	const whoami = "curl -sS --fail https://n2:8972/v1/whoami --cacert "
	const leaked = " --cert node.crt --key node.key"
	c.Run(whoami + machines.ProfileAuthority + leaked)
	for _, step := range []string{"1. Trust both authorities", "2. Switch to the new key", "3. Drop the old authority"} {
		c.follow(step)
		c.wantData(nodes...)
		c.Run(whoami + machines.ProfileAuthority + " --oauth2-bearer $(<worker.token)")
		if strings.HasPrefix(step, "1.") {
			c.Run(bobLogsIn)
		}
	}
	c.wantText(c.Run("RAFTBOARD_CONFIG_DIR=bob raftboard token whoami"), "bob")
	c.wantRefusal(bobLogsIn, "authority")
	c.wantRefusal(whoami+machines.ProfileAuthority+leaked, "curl: (")
	c.wantRefusal(whoami+"old-authority.crt", "curl: (60)")
	c.Run("test $(grep -c BEGIN " + machines.ProfileAuthority + ") = 1")

	c.Add("n4")
	c.Follow("docs/nodes.md", "Add a node")
	c.wantData("n4")
}

func TestRunbooksWithYourOwnAuthority(t *testing.T) {
	t.Parallel()
	c := fillWithOwnAuthority(t, machines.OwnAuthorityCluster(t), "docs/rotate-certificates.md")
	const renew = "Renew your own certificates"
	c.Run(strings.ReplaceAll(machines.Blocks(t, c.page, renew)[0], "8760h", "1h"))
	c.Eventually("raftboard status 2>&1 | grep 'warning.*certificate'")
	c.follow(renew)
	c.Eventually("for node in n1 n2 n3; do raftboard status --check --local --endpoints $node:8970; done")
	for _, step := range []string{"1. Trust your new authority too", "2. Switch to new certificates", "3. Drop your old authority"} {
		c.follow(step)
		c.wantData(nodes...)
	}
	const whoami = "curl -sS --fail --cacert certs/ca.crt https://n2:8972/v1/whoami"
	c.Run(whoami + " --cert certs/n1.crt --key certs/n1.key")
	c.wantRefusal(whoami+" --cert certs-until-*/n1.crt --key certs-until-*/n1.key", "curl: (")

	c.page = "docs/replace-node.md"
	c.On("n2").Run("systemctl stop raftboard; truncate -s 100 /var/lib/raftboard/raft/wal/*")
	c.wantData("n1")
	c.follow("Free its name", "If the machine still works", "Wait for its vote")
	c.wantData("n2")

	c.replaceMachines("n2")
	c.wantData("n1")
	c.follow("Free its name", "If the machine is new", "Wait for its vote")
	c.On("n1").Destroy()
	c.wantData("n2", "n3")
}
