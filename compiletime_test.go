package raftboard_test

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"

	"raftboard/internal/testing/needs"
)

// The compiler compiles the methods of a generic type again in each package that can reach the type through fields or
// signatures. Each user below is a small package, whose object file shows what all others like it pay.
func TestPackagesDoNotCompileLargeGenericTypesAgain(t *testing.T) {
	needs.Programs(t, "go")
	const wrap = "give the container a type in fsm/state/containers.go"
	for _, c := range []struct{ generic, method, owner, user, advice string }{
		{"a B-tree", "PopMax", "./fsm/state", "./fsm/stored", wrap},
		{"an ordered.List", "runFor", "./fsm/state", "./fsm/stored", wrap},
		{"a B-tree's node", "updateCount", "./fsm/state", "./transport/internal/member", "see fsm/state/view_trees.go"},
		{"the states of a record", "replacedAt", "./fsm/state", "./transport/internal/member", "name them only in functions, not in methods"},
		{"a sync.Map", "CompareAndDelete", "sync", "./client/readmarks", "keep it out of the fields of the client"},
	} {
		symbol := []byte("])." + c.method)
		if !bytes.Contains(objectFile(t, c.owner), symbol) {
			t.Errorf("not even %s has the method %s of %s: name another in this test", c.owner, c.method, c.generic)
		}
		if bytes.Contains(objectFile(t, c.user), symbol) {
			t.Errorf("%s compiles the methods of %s: %s", c.user, c.generic, c.advice)
		}
	}
}

func objectFile(t *testing.T, pkg string) []byte {
	t.Helper()
	list := exec.CommandContext(t.Context(), "go", "list", "-export", "-f", "{{.Export}}", pkg)
	list.Stderr = t.Output()
	path, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	object, err := os.ReadFile(strings.TrimSpace(string(path)))
	if err != nil {
		t.Fatal(err)
	}
	return object
}
