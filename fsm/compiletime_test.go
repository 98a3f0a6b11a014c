package fsm

import (
	"reflect"
	"strings"
	"testing"

	"raftboard/fsm/state"
)

// pathToBTree follows fields and elements. The compiler also follows methods, but reflection hides the unexported ones.
func pathToBTree(of reflect.Type, seen map[reflect.Type]bool) (path string, found bool) {
	if seen[of] {
		return "", false
	}
	seen[of] = true
	if strings.HasSuffix(of.PkgPath(), "/btree") {
		return "", true
	}
	switch of.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map, reflect.Chan:
		return pathToBTree(of.Elem(), seen)
	case reflect.Struct:
		for field := range of.Fields() {
			if path, found := pathToBTree(field.Type, seen); found {
				return "." + field.Name + path, true
			}
		}
	}
	return "", false
}

func TestTheTypesThatNodesUseExposeNoBTreeToTheCompiler(t *testing.T) {
	t.Parallel()
	for _, used := range []reflect.Type{reflect.TypeFor[FSM](), reflect.TypeFor[state.Board]()} {
		if path, found := pathToBTree(used, map[reflect.Type]bool{}); found {
			t.Errorf("%v%s slows the build of every package above: see fsm/state/publishedtrees.go", used, path)
		}
	}
	if _, found := pathToBTree(reflect.TypeFor[state.State](), map[reflect.Type]bool{}); !found {
		t.Error("the search misses the B-trees of the state")
	}
}
