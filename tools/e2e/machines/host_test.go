//go:build deploy

package machines_test

import (
	"regexp"
	"testing"

	"raftboard/tools/e2e/machines"
)

// loneNode returns a machine whose service is a cluster of one without credentials.
func loneNode(t *testing.T) *machines.Machine {
	m := machines.New(t, "n1").On("n1")
	m.Run(`printf 'RAFTBOARD_%s\n' AUTH=off BOOTSTRAP_EXPECT=1 >>/etc/raftboard/raftboard.env`)
	return m
}

func TestANodeStartsAfterRootWorkedOnItsFiles(t *testing.T) {
	t.Parallel()
	m := loneNode(t)
	m.Run(`systemctl start raftboard`)
	m.Eventually(`raftboard append facts/hello '"world"'`)
	m.Run(`systemctl stop raftboard; cd /var/lib/raftboard; rm LOCK; chmod 640 identity.json
		for store in boltdb wal; do raftboard log convert --to $store; test -z "$(find . ! -user raftboard)"; done`)
	contains(t, m.Run("stat -c %a identity.json"), "640")

	for _, file := range []string{"LOCK", "identity.json", "raft/stable.db", "raft/wal/*.wal", "raft/snapshots"} {
		said := refuses(t, m, ": >/var/lib/standins/journal; chown root: "+file+"; systemctl start raftboard", "no data is damaged")
		m.Run(regexp.MustCompile(`chown -R .*`).FindString(said))
	}
	m.Run("systemctl start raftboard")
	contains(t, m.Eventually("raftboard get facts/hello"), "world")
}

func TestCertificatesThatRootIssuesStayReadableForTheNode(t *testing.T) {
	t.Parallel()
	m := machines.New(t, "n1").On("n1")
	const issue = "raftboard cert issue --name node --host n1 --out tls"
	const owner = "; stat -c '%U:%G %a' tls/node.key"
	contains(t, m.Run("raftboard cert ca; install -d -o raftboard -g raftboard tls; "+issue+owner), "raftboard:raftboard 600")
	contains(t, m.Run("chown root tls/node.key; chmod 640 tls/node.key; "+issue+" --force"+owner), "root:raftboard 640")
	refuses(t, m, "chmod 600 tls/node.key; sudo -u raftboard raftboard serve --tls-ca ca.crt --tls-cert tls/node.crt --tls-key tls/node.key", "chown")
}

func TestANodeOnANewVolumeKeepsItsNameAndAnswersAUserWithoutOne(t *testing.T) {
	t.Parallel()
	m := loneNode(t)
	m.Run(`install -d -o raftboard /var/lib/raftboard; mkdir -m 700 /var/lib/raftboard/lost+found
		hostname First-Name; systemctl start raftboard; hostname second-name; systemctl restart raftboard`)
	m.Eventually("setpriv --reuid 54321 raftboard status --check")
	contains(t, m.Eventually("raftboard node list"), "first-name")
	refuses(t, m, "echo RAFTBOARD_NODE_NAME=chosen >>/etc/raftboard/raftboard.env; systemctl restart raftboard", "belongs to node")
}
