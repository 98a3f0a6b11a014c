//go:build deploy

package machines

import (
	"regexp"
	"strings"
)

const (
	// DeployPage is the page that sets a cluster up, with join and login strings or with certificates that the operator issues.
	DeployPage = "docs/deploy.md"
	// ProfileAuthority is the file in which a login keeps the cluster's authority.
	ProfileAuthority = "/home/admin/.config/raftboard/profiles/default/ca.crt"
)

// SecuredCluster follows DeployPage with the Debian package, and returns when the nodes n1, n2 and n3 are healthy.
// On the fourth machine, workstation, raftboard commands run with an operator's login. Each setting, such as
// "RAFTBOARD_CERT_TTL=1m", is a line of every node's raftboard.env.
func SecuredCluster(t T, settings ...string) *Network {
	t.Helper()
	n := New(t, "workstation", "n1", "n2", "n3")
	n.Deploy(settings...)
	n.On("workstation").Eventually("raftboard status --check")
	return n
}

// OwnAuthorityCluster is like SecuredCluster, but the operator issues the certificates. On the workstation, the directory certs
// holds the authority, and raftboard commands run with the operator's token in admin.token.
func OwnAuthorityCluster(t T) *Network {
	t.Helper()
	n := New(t, "workstation", "n1", "n2", "n3")
	n.DeployWithOwnAuthority()
	n.On("workstation").Eventually("raftboard status --check")
	return n
}

// Deploy follows DeployPage with the Debian package on the empty machines n1, n2 and n3, and logs the workstation in.
func (n *Network) Deploy(settings ...string) {
	n.t.Helper()
	blocks := Blocks(n.t, DeployPage, "With the Debian package")
	var configure strings.Builder
	for _, setting := range settings {
		configure.WriteString("echo " + Quote(setting) + " >>/etc/raftboard/raftboard.env\n")
	}
	n.DeployWith(configure.String()+blocks[0], configure.String()+blocks[1])
}

// DeployWith follows the steps of DeployPage with the caller's scripts. The script in found founds the cluster on n1, and the
// script in join starts the other nodes.
func (n *Network) DeployWith(found, join string) {
	n.t.Helper()
	n1 := n.On("n1")
	n1.Run(found)
	invitation := n1.Run(Blocks(n.t, DeployPage, "1. Found the cluster")[1])
	for _, name := range []string{"n2", "n3"} {
		n.On(name).Paste(join, invitation)
	}
	for _, name := range []string{"n2", "n3"} {
		n.On(name).Eventually("curl --silent --fail localhost:8973/readyz")
	}
	login := Blocks(n.t, DeployPage, "3. Log in")
	n.On("workstation").Paste(login[1], n1.Run(login[0]))
}

// DeployWithOwnAuthority follows steps 1 to 3 of "With your own authority" on the workstation and the empty machines n1, n2 and n3.
func (n *Network) DeployWithOwnAuthority() {
	n.t.Helper()
	n.On("workstation").Follow(DeployPage, "1. Issue certificates")
	for _, name := range []string{"n1", "n2", "n3"} {
		n.On(name).Follow(DeployPage, "2. Start the nodes")
	}
	n.On("workstation").Follow(DeployPage, "3. Create the first token")
}

// anyString matches a join string or a login string, but not a message's abbreviation of one.
const anyString = `rb(join|login)_[A-Za-z0-9_-]{40,}`

// Paste picks the join or login string out of screen, the output of another terminal.
// It runs the script with that string in place of the word STRING.
func (m *Machine) Paste(script, screen string) string {
	m.network.t.Helper()
	text := regexp.MustCompile(anyString).FindString(screen)
	if text == "" || !strings.Contains(script, "STRING") {
		m.network.t.Fatalf("cannot paste from:\n%s\ninto:\n%s", screen, script)
	}
	return m.Run(strings.ReplaceAll(script, "STRING", text))
}

// WantNoStringInLogs fails the test if a node has logged a join string, a login string or a token,
// even on a machine that was destroyed.
func (n *Network) WantNoStringInLogs() {
	n.t.Helper()
	logs, err := n.run("bash", "-c", "cat /run/machines/*/upper/var/lib/standins/journal")
	check(n.t, err)
	if leak := regexp.MustCompile(`.*(` + anyString + `|rbt_[a-z0-9]+_\w{16,}).*`).FindString(logs); leak != "" {
		n.t.Fatalf("a node has logged a secret: %s", leak)
	}
}
