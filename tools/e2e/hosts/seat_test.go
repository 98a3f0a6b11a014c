//go:build hosts

package hosts

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftboard/client/localcluster"
)

const patience = 8 * time.Minute // for one test

func TestMain(m *testing.M) {
	links, err := net.Interfaces()
	if err != nil || len(links) != 1 || links[0].Flags&net.FlagLoopback == 0 || os.Getenv("HOSTS") == "" {
		fmt.Fprintln(os.Stderr, "hosts may run only in a network namespace with nothing but loopback: run tools/hosts.sh test")
		os.Exit(1)
	}
	m.Run()
}

// chosen returns those of the hosts that tools/hosts.sh was asked to run, or all that it was.
func chosen(hosts ...string) []string {
	return slices.DeleteFunc(strings.Fields(os.Getenv("HOSTS")), func(host string) bool { return hosts != nil && !slices.Contains(hosts, host) })
}

// startCluster starts three nodes with TLS and tokens.
func startCluster(t *testing.T) (cluster *localcluster.Cluster, dir string) {
	dir = t.TempDir()
	cluster, err := localcluster.Start(t.Context(), localcluster.Options{Binary: filepath.Join(os.Getenv("HOSTS_DIR"), "bin/raftboard"),
		Dir: dir, Nodes: 3, TLS: true, Auth: "token", HTTP: true, Say: func(who, what string) { t.Log(who, what) }})
	t.Cleanup(cluster.Close)
	check(t, err)
	check(t, cluster.AwaitLevel(t.Context()))
	return cluster, dir
}

// world is one test's board on a cluster. A failure anywhere in it stops all its hosts.
type world struct {
	t        *testing.T
	ctx      context.Context
	abort    context.CancelFunc
	cluster  *localcluster.Cluster
	board    string
	operator *seat
}

func newWorld(t *testing.T, cluster *localcluster.Cluster, dir, board string) *world {
	ctx, abort := context.WithTimeout(t.Context(), patience)
	t.Cleanup(abort)
	w := &world{t: t, ctx: ctx, abort: abort, cluster: cluster, board: board}
	w.operator = w.newSeat().connect()
	w.operator.export("RAFTBOARD_CERT="+dir+"/certs/node-1.crt", "RAFTBOARD_KEY_FILE="+dir+"/certs/node-1.key")
	if board != "default" {
		w.operator.run("raftboard board create " + board)
	}
	return w
}

func (w *world) token(name, roles string) string {
	return strings.TrimSpace(w.operator.run("raftboard -q token create " + name + " --role " + roles))
}

// seat is a user's shell on one machine: a new home, a Git work tree, and no variables but those that the test exports.
type seat struct {
	*world
	home, dir string
	env       []string
}

func (w *world) newSeat() *seat {
	home, err := os.MkdirTemp("", "") // t.TempDir is too long for the hosts' sockets; tools/hosts.sh removes this one
	check(w.t, err)
	s := &seat{world: w, home: home, dir: filepath.Join(home, "project")}
	s.export("PATH="+os.Getenv("PATH"), "HOME="+home, "TMPDIR="+home+"/tmp", "RAFTBOARD_TIMEOUT=1m", "RAFTBOARD_LEADER_WAIT=1m")
	check(w.t, os.Mkdir(s.dir, 0o700))
	s.run(`mkdir "$TMPDIR" && git init --quiet`)
	return s
}

func (s *seat) export(variables ...string) { s.env = append(s.env, variables...) }

func (s *seat) connect() *seat {
	s.export("RAFTBOARD_ENDPOINTS="+strings.Join(s.cluster.Endpoints(0), ","), "RAFTBOARD_CACERT="+s.cluster.CACert, "RAFTBOARD_BOARD="+s.board)
	return s
}

func (s *seat) signIn(name, roles string) *seat {
	s.connect().export("RAFTBOARD_TOKEN=" + s.token(name, roles))
	return s
}

// useModel points a host at a scripted model. It sets nothing that concerns raftboard or permissions.
func (s *seat) useModel(host string, script func(*agent)) *seat {
	url := (&model{t: s.t, ctx: s.ctx, abort: s.abort, script: script, calls: map[string]*pendingCall{}}).serve()
	switch host {
	case "claude-code":
		s.export("ANTHROPIC_BASE_URL="+url, "ANTHROPIC_API_KEY=dummy", "CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC=1")
	case "codex":
		s.export("MODEL_KEY=dummy")
		s.write(".codex/config.toml", fmt.Sprintf(`model_provider = "scripted"

[model_providers.scripted]
name = "scripted"
base_url = "%s/v1"
wire_api = "responses"
env_key = "MODEL_KEY"
`, url))
	case "gemini":
		s.export("GOOGLE_GEMINI_BASE_URL="+url, "GEMINI_API_KEY=dummy", "GEMINI_MODEL=gemini-2.5-pro")
		s.write(".gemini/settings.json", `{"security":{"auth":{"selectedType":"gemini-api-key"}},"privacy":{"usageStatisticsEnabled":false}}`)
	case "opencode":
		s.export("OPENCODE_DISABLE_MODELS_FETCH=1", "OPENCODE_DISABLE_AUTOUPDATE=1", "npm_config_offline=true")
		s.write(".config/opencode/opencode.json", asJSON(object{"model": "scripted/model", "provider": object{"scripted": object{
			"npm": "@ai-sdk/openai-compatible", "options": object{"baseURL": url + "/v1", "apiKey": "dummy"}, "models": object{"model": object{}}}}}))
	}
	return s
}

// write takes a path below the home.
func (s *seat) write(path, text string) {
	path = filepath.Join(s.home, path)
	check(s.t, os.MkdirAll(filepath.Dir(path), 0o700))
	check(s.t, os.WriteFile(path, []byte(text), 0o600))
}

// configure merges the host's configuration, and follows the advice that comes with it. It returns the command that
// this advice gives for running the host unattended.
func (s *seat) configure(host, flags string) (command string) {
	advice := s.run("raftboard mcp config " + host + " --merge " + flags + " 2>&1")
	for _, found := range regexp.MustCompile(`export (\w+=\S+)`).FindAllStringSubmatch(advice, -1) {
		s.export(found[1])
	}
	_, command, _ = strings.Cut(advice, "unattended: ")
	command, _, _ = strings.Cut(command, "\n")
	return strings.Replace(command, "PROMPT", "'"+prompt+"'", 1)
}

// try runs a shell command without input, and returns its standard output.
func (s *seat) try(command string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(s.ctx, "sh", "-ec", command)
	cmd.Dir, cmd.Env, cmd.Stderr, cmd.WaitDelay = s.dir, s.env, &stderr, 10*time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", command, err, out, &stderr)
	}
	return string(out), err
}

func (s *seat) run(command string) string {
	s.t.Helper()
	out, err := s.try(command)
	check(s.t, err)
	return out
}

// expect runs a command whose output has to match.
func (s *seat) expect(command, pattern string) {
	s.t.Helper()
	if out := s.run(command); !regexp.MustCompile(pattern).MatchString(out) {
		s.t.Errorf("%s printed no %s:\n%s", command, pattern, out)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
