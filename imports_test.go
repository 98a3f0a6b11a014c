package raftboard_test

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// ownImports returns the packages of this module that each package imports outside its tests.
// A test may stand above its package: those of the client start servers.
func ownImports(t *testing.T) map[string][]string {
	imports := map[string][]string{}
	for _, s := range sources(t) {
		for _, path := range s.imports() {
			dir, ours := strings.CutPrefix(path, module+"/")
			if ours && !s.test && !slices.Contains(imports[s.dir], dir) {
				imports[s.dir] = append(imports[s.dir], dir)
			}
		}
	}
	return imports
}

// reached lists what a package imports, directly or through others.
func reached(imports map[string][]string, dir string) []string {
	all := slices.Clone(imports[dir])
	for i := 0; i < len(all); i++ {
		for _, next := range imports[all[i]] {
			if !slices.Contains(all, next) {
				all = append(all, next)
			}
		}
	}
	return all
}

func isMessages(dir string) bool { return dir == "fsm/pb" || dir == "transport/pb" }

func isTestSupport(dir string) bool {
	return strings.HasSuffix(dir, "test") || within(dir, "internal/testing/needs", "internal/testing/testgc", "node/valuefile/memfile")
}

func TestImportsFollowTheMap(t *testing.T) {
	layout := captures("(?s)## Layout.*?```\n(.*?)```", readPage(t, "CONTRIBUTING.md"))[0]
	topDown := captures(`(?m)^([a-z]+)/`, layout)
	depth := func(dir string) int {
		folder, _, _ := strings.Cut(dir, "/")
		return slices.Index(topDown, folder)
	}
	for _, s := range sources(t) {
		if s.dir != "." && depth(s.dir) < 0 {
			t.Errorf("%s is in no folder of the map in CONTRIBUTING.md", s.path)
		}
	}
	for dir, imported := range ownImports(t) {
		for _, other := range imported {
			if depth(other) < depth(dir) && !isMessages(other) {
				t.Errorf("%s imports %s, which stands above it in the map in CONTRIBUTING.md: move what both need down", dir, other)
			}
		}
	}
}

// The gateway is a client of its own node, so that it can do only what its caller's credential allows.
func TestClientsReachNoServer(t *testing.T) {
	imports := ownImports(t)
	for _, dir := range slices.Sorted(maps.Keys(imports)) {
		if !within(dir, "client", "gateway") || isTestSupport(dir) {
			continue
		}
		for _, other := range reached(imports, dir) {
			if other == "transport" || within(other, "fsm/state", "node") {
				t.Errorf("%s reaches %s, a part of the server", dir, other)
			}
		}
	}
}

func TestTheStateMachineKnowsNoWorld(t *testing.T) {
	world := []string{"time", "math/rand", "math/rand/v2", "os", "net", "log", "log/slog", "context",
		"github.com/hashicorp/go-hclog", "google.golang.org/grpc"}
	imports := ownImports(t)
	parts := map[string]bool{}
	for dir := range imports {
		if within(dir, "fsm") {
			for _, part := range append(reached(imports, dir), dir) {
				parts[part] = true
			}
		}
	}
	// planted is empty without the build tag faults, and lazyregexp waits only to compile. With the other two, the state machine
	// only writes amounts and durations.
	for _, harmless := range []string{"internal/testing/planted", "internal/units", "internal/budgettext", "internal/lazyregexp"} {
		delete(parts, harmless)
	}
	for _, s := range sources(t) {
		if s.test || !parts[s.dir] && !within(s.dir, "fsm") {
			continue
		}
		for _, path := range s.imports() {
			switch {
			case within(path, world...), path == module+"/transport/pb":
				t.Errorf("%s imports %s, and the state machine uses it", s.path, path)
			case path == "github.com/hashicorp/raft" && s.path != "fsm/fsm.go" && s.path != "fsm/snapshot.go":
				t.Errorf("%s imports raft: only fsm.go and snapshot.go fit the machine to it", s.path)
			case path == "sync" && s.path != "fsm/fsm.go" && s.path != "fsm/feed.go":
				t.Errorf("%s imports sync: nothing that applies may wait", s.path)
			}
		}
	}
}

// The choice of a failure's line changes without a feature level, so a rule that used it would replay differently.
func TestOnlyReadsChooseTheLineOfAFailure(t *testing.T) {
	choice := regexp.MustCompile(`attemptinfo\.(ReasonLine|ReasonTemplate|JoinReason|NamedError)\b`)
	for _, s := range sources(t) {
		isRead := s.dir == "fsm/insight" || strings.HasPrefix(s.path, "fsm/board/why")
		isRule := within(s.dir, "fsm") && !s.test && !isRead
		if use := choice.FindString(s.text); isRule && use != "" {
			t.Errorf("%s uses %s, which is only for reads and workers", s.path, use)
		}
	}
}

func TestNodeKnowsNoWire(t *testing.T) {
	for _, s := range sources(t) {
		for _, path := range s.imports() {
			if !s.test && within(s.dir, "node") && within(path, "google.golang.org/grpc", module+"/transport") {
				t.Errorf("%s imports %s", s.path, path)
			}
		}
	}
}

func TestProductionImportsNoTestSupport(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || isTestSupport(s.dir) || within(s.dir, "jepsen", "tools/e2e") {
			continue
		}
		for _, path := range s.imports() {
			dir, ours := strings.CutPrefix(path, module+"/")
			if path == "testing" || ours && isTestSupport(dir) {
				t.Errorf("%s imports %s", s.path, path)
			}
		}
	}
}
