//go:build deploy

package attachments

import (
	"os"
	"strings"
	"testing"

	"raftboard/tools/e2e/machines"
)

const inBackground = " &>>/var/lib/standins/journal &\n"

// site is a network whose machine store keeps the files, on the volume /run/volume that all machines mount.
type site struct {
	*machines.Network
	t             *testing.T
	store         *machines.Machine
	settings      []string // of a node
	remote        string   // the store, as rclone names it
	stopped, hung outage
}

// outage has two scripts for the machine store.
type outage struct{ begin, end string }

func onBothStores(t *testing.T, test func(*site)) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) *site{"directory": withDirectory, "bucket": withBucket} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(start(t))
		})
	}
}

func newSite(t *testing.T) *site {
	s := &site{Network: machines.New(t), t: t}
	s.ShareVolume("/run/volume")
	s.store = s.Add("store")
	s.store.Run("ln -s " + machines.Tool(t, "rclone") + " " + machines.Tool(t, "socat") + " /run/bin")
	return s
}

func withDirectory(t *testing.T) *site {
	s := newSite(t)
	s.remote, s.settings = "/run/volume/store", []string{"RAFTBOARD_ATTACHMENTS=/run/volume/store"}
	s.store.Run("cd /run/volume; install -d -o raftboard store; export RCLONE_CONFIG=/dev/null")
	s.stopped = outage{"mv store away", "mv away store"}
	// Opening a pipe hangs in the kernel, as a call to a lost network mount does.
	s.hung = outage{
		`for f in $(find store/*/{store,files,parts} -type f); do ln $f $f.away; mkfifo pipe; mv pipe $f; done`,
		`for f in $(find store -type p); do mv $f.away $f; done`,
	}
	return s
}

const (
	bucketEndpoint = "AWS_ENDPOINT_URL=http://store:8333"
	rcloneRemote   = `export RCLONE_CONFIG=/dev/null RCLONE_CONFIG_S3_{TYPE=s3,PROVIDER=SeaweedFS,ENDPOINT=http://store:8333} \
		RCLONE_CONFIG_S3_{ACCESS_KEY_ID=test-key,SECRET_ACCESS_KEY=test-secret}`
)

// withBucket leaves SeaweedFS nothing but loopback. A relay brings the nodes' connections to its Unix socket.
func withBucket(t *testing.T) *site {
	s := newSite(t)
	s.remote = "s3:attachments/board"
	s.settings = []string{"RAFTBOARD_ATTACHMENTS=s3://attachments/board", bucketEndpoint, "AWS_ACCESS_KEY_ID=test-key", "AWS_SECRET_ACCESS_KEY=test-secret"}
	s.stopped = outage{"kill -- -$(<relay)", "setsid socat -b 262144 TCP-LISTEN:8333,fork,reuseaddr,nodelay,backlog=128 " +
		"UNIX-CONNECT:$(echo /run/volume/*/seaweedfs-s3-8333.sock)" + inBackground + "echo $! >relay"}
	s.hung = outage{"kill -STOP $(<server)", "kill -CONT $(<server)"}
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	// If SeaweedFS finds no room for its index, it refuses those writes until it restarts. So the index is not on the volume
	// that a test fills.
	s.store.Run("mkdir /run/index; export S3_INDEX_DIR=/run/index")
	s.store.Run("git config --global safe.directory '*'; TMPDIR=/run/volume XDG_CACHE_HOME=" + machines.Quote(cache) + " " +
		machines.Quote(machines.Repository(t)+"/tools/s3.sh") + ` sh -c 'echo $TEST_S3_PID >server; sleep infinity'` + inBackground +
		"until [[ -s server ]]; do kill -0 $!; sleep 0.2; done\n" + s.stopped.end + "\n" + rcloneRemote)
	return s
}

// deploy starts three nodes, and returns the operator's machine.
func (s *site) deploy() *machines.Machine {
	for _, name := range []string{"n1", "n2", "n3", "workstation"} {
		s.Add(name)
	}
	s.Deploy(s.settings...)
	s.On("workstation").Eventually("export RAFTBOARD_TIMEOUT=1m; raftboard status --check")
	return s.On("workstation")
}

// found starts a cluster of one node on a new machine, and logs an operator in there.
func (s *site) found(name string, settings ...string) *machines.Machine {
	m := s.Add(name)
	m.Run(configure(settings...) + machines.Blocks(s.t, machines.DeployPage, "With the Debian package")[0] +
		"export RAFTBOARD_TIMEOUT=1m; raftboard invite ann --role operator,supervisor,orchestrator | raftboard login -")
	return m
}

func configure(settings ...string) string {
	return "echo " + machines.Quote(strings.Join(settings, "\n")) + " >>/etc/raftboard/raftboard.env\n"
}

// objects is a command that lists the parts and manifests of all clusters.
func (s *site) objects() string {
	return "rclone lsf -R --files-only --include '/*/{parts,files}/**' " + s.remote + " | sort"
}

// startWorker leaves the worker's process id in the file worker, and at its end its exit status in the file ended.
func startWorker(m *machines.Machine, arguments string) {
	m.Run("rm -f ended; (set +e; raftboard work " + arguments + " & echo $! >worker; wait $!; echo $? >ended)" + inBackground)
}

func (s *site) awaitWorker(m *machines.Machine) {
	s.t.Helper()
	m.Run("until [[ -s ended ]]; do sleep 0.2; done")
	s.want(m, "cat ended", "0")
}

// want checks all that a script prints to standard output.
func (s *site) want(m *machines.Machine, script, want string) {
	s.t.Helper()
	if got := strings.TrimSpace(m.Run("exec 2>>/var/lib/standins/journal\n" + script)); got != want {
		s.t.Fatalf("on %s: %s\nprinted %q, want %q", m.Name, script, got, want)
	}
}

func (s *site) refuses(m *machines.Machine, script, reason string) {
	s.t.Helper()
	if out, err := m.Try(script); err == nil || !strings.Contains(out, reason) {
		s.t.Fatalf("on %s: %s\nended with %v, want a refusal with %q:\n%s", m.Name, script, err, reason, out)
	}
}

// troubled lists the items that were not done in their first attempt.
const troubled = `raftboard results 'claims/*' --all -o jsonl | jq -r 'select(.attempts != 1 or (.status // "done") != "done") | "\(.key) \(.attempts)"'`
