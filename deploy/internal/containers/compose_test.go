//go:build deploy

package containers

import (
	"strings"
	"testing"
)

type composeFile struct {
	Volumes  map[string]struct{ Name string }
	Services map[string]struct {
		Command, Tmpfs []string
		Environment    map[string]string
		Healthcheck    struct{ Test []string }
		Volumes        []struct {
			Source, Target string
			ReadOnly       bool `yaml:"read_only"`
		}
	}
}

// newComposeSite defines a container for each service, on a machine called host-SERVICE.
func newComposeSite(t *testing.T) *site {
	s := newSite(t)
	file := decode[composeFile](t, s.run("docker-compose -f deploy/compose.yaml config"))
	for name, service := range file.Services {
		c := s.image
		c.machine, c.args = s.Add("host-"+name, name).Name, service.Command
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
	}
	s.reconcile = func() {
		for path := range strings.FieldsSeq(s.runtime.Run(`find /run/containers -name wants-address -printf '%P\n'`)) {
			name, _, _ := strings.Cut(path, "/")
			s.On("host-" + name).ChangeAddress()
			s.runtime.Run("rm /run/containers/" + path)
		}
	}
	return s
}

func TestComposeFollowsItsPage(t *testing.T) {
	t.Parallel()
	const page = "docs/containers.md"
	s := newComposeSite(t)
	s.follow(page, "Start three nodes")
	s.run("export RAFTBOARD_ENDPOINTS=n1:8970,n2:8970,n3:8970 RAFTBOARD_CACERT=ca.crt RAFTBOARD_TOKEN_FILE=alice.token RAFTBOARD_TIMEOUT=1m")
	for _, node := range []string{"n1", "n2", "n3"} {
		s.checkAccess("host-"+node, node)
	}
	s.refuses("install -m 600 alice.token /run/volumes/n1-tmpfs; docker compose exec -T n1 raftboard status --token-file /tmp/alice.token", "uid 65532")
	s.whileWriting(func() {
		s.checkMonitoring()
		wantText(t, s.follow(page, "Upgrade"), "recreated n3")
		s.follow(page, "Renew the certificate")
	})
	s.follow(page, "Back up")
	s.run("raftboard snapshot inspect board.snap")
	s.follow(page, "Replace a lost volume")
	s.awaitThreeVoters()
	wantText(t, s.follow(page, "Recover from a lost majority"), "Recovered as cluster")
	s.checkWrites()
}
