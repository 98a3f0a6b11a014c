//go:build deploy

package machines

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Machine is one host of a Network.
type Machine struct {
	Name     string
	Address  string // the IPv4 address of eth0
	network  *Network
	aliases  []string
	unlisted bool // no /etc/hosts has its address
}

// terminal is put in front of every script. It carries the exported variables, the directory and the umask from one script to the
// next.
const terminal = `[[ ! -e ~/.terminal ]] || . ~/.terminal
trap '{ export -p; umask -p; echo "cd ${PWD@Q}"; } >~/.terminal$$; mv ~/.terminal$$ ~/.terminal' EXIT
set -eo pipefail
`

// Try runs a bash script as root, stops at the first failing command, and returns stdout and stderr together.
// Scripts on one machine follow each other as if typed into one terminal, which starts in the empty /home/admin.
// A process may stay in the background if its output is redirected.
func (m *Machine) Try(script string) (string, error) {
	return m.network.run("ssh", m.Name, terminal+script)
}

// Run is Try for a script that must succeed.
func (m *Machine) Run(script string) string {
	m.network.t.Helper()
	return m.retry(script, 0)
}

// Eventually repeats a script until it succeeds.
func (m *Machine) Eventually(script string) string {
	m.network.t.Helper()
	return m.retry(script, patience)
}

func (m *Machine) retry(script string, within time.Duration) string {
	m.network.t.Helper()
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		out, err := m.Try(script)
		if err == nil {
			return out
		}
		if time.Since(began) >= within {
			m.network.t.Fatalf("on %s: %v\n%s\n--- output:\n%s", m.Name, err, script, out)
		}
	}
}

// WriteFile writes a text file, and creates its directory.
func (m *Machine) WriteFile(path, text string) {
	m.network.t.Helper()
	m.Run(fmt.Sprintf(`mkdir -p "$(dirname %[1]s)"; printf %%s %[2]s >%[1]s`, Quote(path), Quote(text)))
}

// Quote makes one shell word of a text.
func Quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// ChangeAddress moves the machine and its names to an address that nobody has had.
func (m *Machine) ChangeAddress() {
	n := m.network
	n.t.Helper()
	n.addresses++
	m.Address = fmt.Sprintf("10.78.0.%d", n.addresses)
	m.Run("ip -4 address flush dev eth0; ip address add " + m.Address + "/24 dev eth0")
	n.writeHosts()
}

// SetResolvable removes the machine's address from every /etc/hosts, or puts it back.
func (m *Machine) SetResolvable(resolvable bool) {
	m.network.t.Helper()
	m.unlisted = !resolvable
	m.network.writeHosts()
}

// Destroy removes the machine for good. It deletes the network interface before it kills the processes, so that the
// other machines see no connection close.
func (m *Machine) Destroy() {
	n := m.network
	n.t.Helper()
	n.mustRun(`ssh "$1" ip link delete eth0
		exec 3<"/proc/$(<"/run/machines/$1/pid")/ns/net"
		for process in /proc/[0-9]*; do
			if [[ $process/ns/net -ef /proc/$$/fd/3 ]]; then kill -KILL "${process#/proc/}" || true; fi
		done
		mv "/run/machines/$1" "/run/machines/$1.destroyed$$"`, m.Name)
	n.machines = slices.DeleteFunc(n.machines, func(other *Machine) bool { return other == m })
}
