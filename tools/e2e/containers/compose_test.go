//go:build deploy

package containers

import (
	"fmt"
	"strings"
	"testing"
)

const composePage = "docs/containers.md"

type composeFile struct {
	Volumes  map[string]struct{ Name string }
	Services map[string]struct {
		Command, Tmpfs []string
		Environment    map[string]string
		Healthcheck    struct{ Test []string }
		DependsOn      map[string]struct{ Condition string } `yaml:"depends_on"`
		Ports          []struct {
			HostIP            string `yaml:"host_ip"`
			Published, Target string
		}
		Volumes []struct {
			Source, Target string
			ReadOnly       bool `yaml:"read_only"`
		}
	}
}

// newComposeSite has a machine called host-SERVICE for each of the services.
func newComposeSite(t *testing.T, services ...string) *site {
	s := newSite(t)
	for _, name := range services {
		s.Add("host-"+name, name)
	}
	s.reconcile = func() {
		for path := range strings.FieldsSeq(s.runtime.Run(`find /run/containers -name wants-address -printf '%P\n'`)) {
			name, _, _ := strings.Cut(path, "/")
			s.On("host-" + name).ChangeAddress()
			s.runtime.Run("rm /run/containers/" + path)
		}
	}
	s.run("export RAFTBOARD_TIMEOUT=1m")
	return s
}

// useComposeFile defines a container for each service, and tells the stand-in for docker the rest of what the file says.
func (s *site) useComposeFile(path string) {
	file := decode[composeFile](s.t, s.run("docker-compose -f "+path+" config"))
	script := "cd /run/containers; rm -f */needs; echo " + path + " >file\n"
	for name, service := range file.Services {
		c := s.image
		c.machine, c.args = "host-"+name, service.Command
		for variable, value := range service.Environment {
			c.env = append(c.env, variable+"="+value)
		}
		for _, v := range service.Volumes {
			c.mounts = append(c.mounts, mount(file.Volumes[v.Source].Name, v.Target, v.ReadOnly))
		}
		for _, tmpfs := range service.Tmpfs {
			target, _, _ := strings.Cut(tmpfs, ":")
			c.mounts = append(c.mounts, mount(name+"-tmpfs", target, false))
		}
		if test := service.Healthcheck.Test; len(test) > 0 {
			c.healthcheck = test[1:]
		}
		s.define(name, c)
		script += fmt.Sprintf(": >%[1]s/needs; : >%[1]s/ports\n", name)
		for other, need := range service.DependsOn {
			script += fmt.Sprintf("echo %s %s >>%s/needs\n", other, need.Condition, name)
		}
		for _, port := range service.Ports {
			script += fmt.Sprintf("echo %s:%s %s:%s >>%[3]s/ports\n", port.HostIP, port.Published, name, port.Target)
		}
	}
	s.runtime.Run("(" + script + ")")
}

func TestComposeFollowsItsPage(t *testing.T) {
	t.Parallel()
	s := newComposeSite(t, "n1", "n2", "n3", "invite")
	s.useComposeFile("deploy/compose.yaml")
	wantText(t, s.follow(composePage, "Start three nodes"), "logged in as alice")
	s.run("cp ~/.config/raftboard/profiles/*/ca.crt .; cp ~/.config/raftboard/profiles/*/token alice.token")
	for _, node := range []string{"n1", "n2", "n3"} {
		s.checkAccess("host-"+node, node)
	}
	s.refuses("install -m 600 alice.token /run/volumes/n1-tmpfs; docker compose exec -T n1 raftboard status --token-file /tmp/alice.token", "uid 65532")
	s.run("raftboard append facts/file 1 --attach ca.crt")
	s.whileWriting(func() {
		s.checkMonitoring()
		wantText(t, s.follow(composePage, "Upgrade"), "recreated n3")
	})
	s.follow(composePage, "Back up")
	s.run("for file in board.snap backups/*.snap; do raftboard snapshot inspect $file; done")

	// Days later the string is of no use any more.
	s.run(`raftboard token revoke $(docker compose exec -T n1 raftboard invite --node --out /join/string --if-exists replace -o name)
		docker compose down; docker compose up --wait`)
	s.run("docker compose down; docker volume rm --force raftboard_n1")
	s.refuses("docker compose up --wait", "n1 exited")
	s.run("grep 'raftboard invite --node' /run/containers/n1/log; test ! -e /run/volumes/raftboard_n1/data/tls/ca.key")
	s.follow(composePage, "Replace a lost volume")
	s.awaitThreeVoters()
	wantText(t, s.follow(composePage, "Recover from a lost majority"), "Recovered as cluster")
	s.checkWrites()
	s.run("raftboard get facts/file --download got; cmp ca.crt got/facts/file/ca.crt")
}

func TestTheVolumesOfTheOldComposeFileKeepWorking(t *testing.T) {
	t.Parallel()
	const old = "deploy/compose-shared-certificate.yaml"
	s := newComposeSite(t, "n1", "n2", "n3", "certs", "invite")
	s.useComposeFile(old)
	s.run("export COMPOSE_FILE=$PWD/" + old + `; docker compose up --wait
		docker compose exec -T n1 raftboard invite alice --role operator,worker --address 127.0.0.1:8970,127.0.0.1:8980 | raftboard login -
		raftboard append facts/hello '"world"'`)

	s.useComposeFile("deploy/compose.yaml")
	s.refuses("COMPOSE_FILE=$PWD/deploy/compose.yaml; container stop n1; container run n1", "flags that it had before")

	s.useComposeFile(old)
	s.follow(composePage, "Nodes with a shared certificate")
	s.run("docker compose up --wait")
	s.follow(composePage, "Renew the shared certificate")
	s.follow(composePage, "Replace a volume without a join string")
	wantText(t, s.run("raftboard get facts/hello"), "world")
}
