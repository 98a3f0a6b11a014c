//go:build workers

package workers

import (
	"os"
	"strings"
	"syscall"
	"time"
)

// A system is where the workers run. The nodes and the provider always run on this machine.
type system struct {
	wine     bool
	job      string // of the command line's worker
	drive    string // stands before an absolute path
	stop     os.Signal
	patience time.Duration // for each thing that a scenario awaits
	env      []string
}

func workersSystem() system {
	if os.Getenv("WORKERS_SYSTEM") != "windows" {
		return system{job: "sh job.sh", stop: syscall.SIGTERM, patience: time.Minute}
	}
	// Windows cannot send SIGTERM. Wine turns SIGINT into Ctrl-C for that process alone.
	windows := system{wine: true, job: "python -S job.py", drive: "Z:", stop: syscall.SIGINT, patience: 4 * time.Minute}
	for _, variable := range os.Environ() {
		if strings.HasPrefix(variable, "WINE") || strings.HasPrefix(variable, "LC_ALL=") {
			windows.env = append(windows.env, variable)
		}
	}
	return windows
}

// start gives Wine the whole path of a program. For a bare name, it would put another process between the test and the worker.
func (s system) start(program string) string {
	switch {
	case !s.wine:
		return program
	case program == "python" || program == "node":
		return "wine C:/tools/" + program + ".exe"
	}
	return "wine ./windows/" + program + ".exe"
}

// commands tells how each worker starts, with its pattern as $0. It has no options but those of the scenario's variables.
func (s system) commands() map[string]string {
	return map[string]string{
		"shell": s.start("raftboard") + ` work "$0" ${TTL:+--ttl=${TTL}s} ${DRAIN_TIMEOUT:+--drain-timeout=${DRAIN_TIMEOUT}s} ` +
			`${SLOTS:+-j $SLOTS} ${MAX_ATTEMPTS:+--max-attempts=$MAX_ATTEMPTS} ${RETRY_FOR:+--retry-for=${RETRY_FOR}s} -- ` + s.job,
		"go":           s.start("worker") + ` "$0"`,
		"python":       "env PYTHONPATH=from-wheel " + s.start("python") + ` blocking.py "$0"`,
		"python-async": "env PYTHONPATH=from-source " + s.start("python") + ` asynchronous.py "$0"`,
		"typescript":   s.start("node") + ` worker.js "$0"`,
	}
}
