package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// install makes a directory with empty programs.
func install(t *testing.T, dir string, programs ...string) string {
	t.Helper()
	err := os.MkdirAll(dir, 0o700)
	for _, name := range programs {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), nil, 0o700))
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestPostgresIsFoundByTheFlagThenThePathThenTheNewestPackage(t *testing.T) {
	root := t.TempDir()
	pattern := root + "/lib/*/bin"
	t.Setenv("PATH", install(t, root+"/path", "initdb"))
	expect := func(given, want string) {
		t.Helper()
		if got, err := findPostgres(given, pattern); got != want || err != nil {
			t.Errorf("found %q (%v), want %s", got, err, want)
		}
	}
	old := install(t, root+"/lib/9.6/bin", "initdb", "postgres")
	install(t, root+"/lib/18/bin", "psql") // only the client
	expect("", install(t, root+"/lib/17/bin", "initdb", "postgres"))
	expect("", install(t, root+"/path", "postgres"))
	expect(old, old)
}

func TestWithoutPostgresTheOtherPeersRun(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	nowhere := t.TempDir()
	choose := func(postgres string, workloads ...string) (settings, string, error) {
		s := settings{options: options{workloads: workloads, peers: peers(), callers: []int{1}}, postgres: postgres}
		var said strings.Builder
		err := s.locatePostgres(nowhere, &said)
		return s, said.String(), err
	}
	s, said, err := choose("", "get:etcd", wholeWorkers)
	if plan := s.plan(); err != nil || len(plan) != 1 || plan[0].workload != get || !strings.Contains(said, "apt install postgresql") {
		t.Errorf("with other work: %v, %q, %v", plan, said, err)
	}
	if _, said, err := choose("", get); err != nil || said != "" {
		t.Errorf("a run that needs no Postgres: %q, %v", said, err)
	}
	if _, _, err := choose("", wholeWorkers); !errors.Is(err, errNoPostgres) {
		t.Errorf("a run that has nothing else to do: %v", err)
	}
	if _, _, err := choose(nowhere, get, wholeWorkers); err == nil || !strings.Contains(err.Error(), "--postgres "+nowhere) {
		t.Errorf("a wrong --postgres: %v", err)
	}
}
