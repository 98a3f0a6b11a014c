//go:build deploy

package containers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"raftboard/tools/e2e/machines"
)

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// decode reads YAML, and therefore JSON.
func decode[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v in:\n%s", err, text)
	}
	return value
}

func wantText(t *testing.T, got string, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		if !strings.Contains(got, want) {
			t.Fatalf("%q is missing from:\n%s", want, got)
		}
	}
}

// container is what testdata/bin/container needs to know.
type container struct {
	machine, user, groups                      string
	entrypoint, args, env, mounts, healthcheck []string // a mount is VOLUME:TARGET:ro or VOLUME:TARGET:rw
}

func mount(volume, target string, readOnly bool) string {
	if readOnly {
		return volume + ":" + target + ":ro"
	}
	return volume + ":" + target + ":rw"
}

// site is a network with the image, the tools, and a workstation whose home has the repository's deploy directory.
type site struct {
	*machines.Network
	t           *testing.T
	workstation *machines.Machine
	runtime     *machines.Machine // has its own terminal, so that it can work while the workstation waits
	image       container
	reconcile   func() // does what an engine or a kubelet does in the background
}

func newSite(t *testing.T) *site {
	n := machines.New(t, "workstation", "runtime")
	s := &site{Network: n, t: t, workstation: n.On("workstation"), runtime: n.On("runtime"), reconcile: func() {}}
	script := "mkdir /run/{tools,containers,volumes}\n"
	for tool := range strings.FieldsSeq("docker-compose helm kubectl etcd kube-apiserver kube-controller-manager prometheus promtool") {
		path, err := exec.LookPath(tool)
		if err != nil {
			t.Fatalf("run this test with tools/deploy.sh test: %v", err)
		}
		script += "ln -s " + machines.Quote(path) + " /run/tools\n"
	}
	repository := machines.Quote(machines.Repository(t))
	s.workstation.Run(script + "cp -r " + repository + `/deploy .
		cp ` + repository + `/tools/e2e/containers/testdata/bin/* /run/bin
		export PATH=/run/bin:/run/tools:$PATH KUBECONFIG=/run/kube/config`)
	t.Cleanup(func() {
		if t.Failed() {
			logs, _ := s.runtime.Try("shopt -s nullglob; tail -v -n 15 /run/containers/*/log /run/kube/*.log /run/*.log")
			t.Log(logs)
		}
	})
	s.layOutImage()
	return s
}

// layOutImage carries out the Dockerfile's last stage in /run/image. The binary under test replaces the first stage.
func (s *site) layOutImage() {
	_, stage, _ := strings.Cut(readFile(s.t, "../../../deploy/Dockerfile"), "FROM scratch\n")
	built := strings.NewReplacer("/out/raftboard", "/usr/bin/raftboard", "/out/empty", "empty")
	script := "mkdir -p empty /run/image/{etc,proc,.machine}; ln -s /.machine/{hosts,resolv.conf} /run/image/etc\n"
	for line := range strings.Lines(stage) {
		switch instruction, rest, _ := strings.Cut(strings.TrimSpace(line), " "); instruction {
		case "COPY":
			words := strings.Fields(rest)
			from, to := built.Replace(words[len(words)-2]), "/run/image"+words[len(words)-1]
			script += fmt.Sprintf("mkdir -p %s; cp -rLT %s %s\n", filepath.Dir(to), from, to)
			if owner, ok := strings.CutPrefix(words[1], "--chown="); ok {
				script += fmt.Sprintf("chown %s %s\n", owner, to)
			}
		case "ENV":
			s.image.env = strings.Fields(rest)
		case "USER":
			s.image.user = rest
		case "ENTRYPOINT":
			s.image.entrypoint = decode[[]string](s.t, rest)
		case "EXPOSE", "#", "":
		default:
			s.t.Fatalf("teach this test the instruction %s", instruction)
		}
	}
	s.runtime.Run(script)
}

func (s *site) define(name string, c container) {
	c.env = append(c.env, "RAFTBOARD_TIMEOUT=1m") // the test's machine may stall
	var spec string
	for variable, words := range map[string][]string{"machine": {c.machine}, "user": {c.user}, "groups": {c.groups},
		"entrypoint": c.entrypoint, "args": c.args, "env": c.env, "mounts": c.mounts, "healthcheck": c.healthcheck} {
		spec += variable + "=("
		for _, word := range words {
			spec += machines.Quote(word) + " "
		}
		spec += ")\n"
	}
	s.runtime.WriteFile("/run/containers/"+name+"/spec", spec)
}

// run runs a script on the workstation, and reconciles until it ends.
func (s *site) run(script string) (out string) {
	s.t.Helper()
	done := make(chan error, 1)
	go func() {
		var err error
		out, err = s.workstation.Try(script)
		done <- err
	}()
	for {
		select {
		case err := <-done:
			if err != nil {
				s.t.Fatalf("%v\n%s\n--- output:\n%s", err, script, out)
			}
			return out
		case <-time.After(300 * time.Millisecond):
			s.reconcile()
		}
	}
}

func (s *site) follow(page, heading string) string {
	s.t.Helper()
	return s.run(strings.Join(machines.Blocks(s.t, page, heading), ""))
}

// refuses runs a command that must fail, and checks its reason.
func (s *site) refuses(command, reason string) {
	s.t.Helper()
	wantText(s.t, s.run("if "+command+"; then exit 1; fi"), reason)
}
