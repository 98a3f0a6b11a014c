//go:build deploy

package machines

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	patience   = 5 * time.Minute // for one script, or one condition
	searchPath = "PATH=/run/bin:/usr/sbin:/usr/bin:/sbin:/bin"
)

// T is the part of *testing.T that this package uses.
type T interface {
	Helper()
	Cleanup(func())
	Failed() bool
	Fatalf(format string, args ...any)
	Logf(format string, args ...any)
	TempDir() string
}

// Network is a set of machines that reach each other and nothing else. Only the test's goroutine may change it.
type Network struct {
	t          T
	repository string
	binary     string
	pid        string // of the first process in the network's namespaces
	machines   []*Machine
	addresses  int // how many were handed out
}

// New starts a network with the named machines. It ends with the test, and shows the nodes' logs if the test failed.
func New(t T, names ...string) *Network {
	t.Helper()
	n := &Network{t: t, repository: Repository(t), binary: os.Getenv("RAFTBOARD_BIN")}
	if n.binary == "" {
		n.binary = filepath.Join(t.TempDir(), "raftboard")
		if out, err := exec.Command("go", "build", "-o", n.binary, "raftboard/cmd/raftboard").CombinedOutput(); err != nil {
			t.Fatalf("building raftboard: %v\n%s", err, out)
		}
	}
	// The first process reaps orphans until its input closes. Then the kernel kills the others.
	first := exec.Command("bash", "-ec", `mount --make-rprivate /; mount -t proc proc /proc; mount -t tmpfs -o mode=755 run /run
		umask 022; mkdir /run/machines; install -D -t /run/bin "$0"/tools/e2e/machines/bin/*
		ip link add switch up type bridge; echo ready; cat; exit`, n.repository)
	first.Env, first.Stderr = []string{searchPath}, os.Stderr
	first.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID}
	input, err := first.StdinPipe()
	check(t, err)
	output, err := first.StdoutPipe()
	check(t, err)
	if err := first.Start(); err != nil {
		t.Fatalf("cannot create namespaces; run this test as root: %v", err)
	}
	n.pid = strconv.Itoa(first.Process.Pid)
	t.Cleanup(func() {
		if t.Failed() {
			logs, _ := n.run("bash", "-c", "tail -v -n 30 /run/machines/*/upper/var/lib/standins/journal")
			t.Logf("%s", logs)
		}
		check(t, input.Close())
		check(t, first.Wait())
	})
	_, err = bufio.NewReader(output).ReadString('\n')
	check(t, err)
	for _, name := range names {
		n.Add(name)
	}
	return n
}

// Add starts a fresh machine. Its name and its aliases resolve to its address, except that the machine itself finds
// its name at 127.0.1.1. The name may be that of a destroyed machine.
func (n *Network) Add(name string, aliases ...string) *Machine {
	n.t.Helper()
	n.mustRun(`umask 022; unshare --net --uts --mount boot "$@"`, name, n.repository, n.binary)
	m := &Machine{Name: name, network: n, aliases: aliases}
	n.machines = append(n.machines, m)
	m.ChangeAddress()
	return m
}

// ShareVolume mounts an empty tmpfs at a path below /run, on all machines that are added later.
func (n *Network) ShareVolume(path string) {
	n.t.Helper()
	n.mustRun(`mkdir "$1"; mount -t tmpfs -o mode=755 volume "$1"`, path)
}

// On returns the machine of that name.
func (n *Network) On(name string) *Machine {
	n.t.Helper()
	for _, m := range n.machines {
		if m.Name == name {
			return m
		}
	}
	n.t.Fatalf("no machine is called %s", name)
	return nil
}

// writeHosts replaces every machine's /etc/hosts. A running Go program notices that within five seconds.
func (n *Network) writeHosts() {
	n.t.Helper()
	for _, m := range n.machines {
		hosts := fmt.Sprintf("127.0.0.1 localhost\n127.0.1.1 %s\n", m.Name)
		for _, other := range n.machines {
			names := strings.Join(other.aliases, " ")
			if other != m {
				names += " " + other.Name
			}
			if !other.unlisted && names != "" {
				hosts += other.Address + " " + names + "\n"
			}
		}
		n.mustRun(`ssh "$1" 'cat >/etc/hosts.new && mv /etc/hosts.new /etc/hosts' <<<"$2"`, m.Name, hosts)
	}
}

func (n *Network) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "nsenter", append([]string{"--target", n.pid, "--net", "--mount", "--pid"}, args...)...)
	cmd.Env, cmd.WaitDelay = []string{searchPath}, 10*time.Second
	return cmd
}

func (n *Network) run(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	out, err := n.command(ctx, args...).CombinedOutput()
	return string(out), err
}

func (n *Network) mustRun(script string, args ...string) {
	n.t.Helper()
	if out, err := n.run(append([]string{"bash", "-ec", script, "bash"}, args...)...); err != nil {
		n.t.Fatalf("%s %q: %v\n%s", script, args, err, out)
	}
}

func check(t T, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}
