package raftboard_test

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// The compiler compiles the methods of a generic type again in each package that can reach the type through fields or
// signatures. Each user below is a small package, whose object file shows what all others like it pay.
func TestPackagesDoNotCompileLargeGenericTypesAgain(t *testing.T) {
	containers := []string{"btree.(*Map[", "btree.(*BTreeG[", "ordered.(*List[", "ordered.(*Tree["}
	for _, c := range []struct {
		owner, user, advice string
		types               []string
	}{
		{"./fsm/state", "./fsm/internal/stored", "give the container a type in fsm/state/containers.go", containers},
		{"./fsm/state", "./transport/internal/member", "see fsm/state/view_trees.go", []string{"btree.(*mapNode["}},
		{"./client", "./internal/messages/readmarks", "keep sync.Map and grpc.ClientConn out of the client's fields and methods", []string{"sync.(*HashTrieMap[", "buffer.(*Unbounded["}},
	} {
		owner, user := objectFile(t, c.owner), objectFile(t, c.user)
		for _, name := range c.types {
			if !bytes.Contains(owner, []byte(name)) {
				t.Errorf("not even %s has the methods of %s…]), so this test looks for the wrong name", c.owner, name)
			}
			if bytes.Contains(user, []byte(name)) {
				t.Errorf("%s compiles the methods of %s…]): %s", c.user, name, c.advice)
			}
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
