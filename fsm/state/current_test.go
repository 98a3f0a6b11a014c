package state

import (
	"testing"
)

// What an append key holds now is asked for with every item that is added, on every node: it must
// not take a look at each of them. Those that must not be looked at are missing here.
func TestTheItemsOfALongKeyAreFoundWithoutLookingAtThem(t *testing.T) {
	schema, _ := CompileSchema(DefaultSettings().Namespaces)
	items := &Key{series: series[*packed]{versions: make([]*packed, 100_000)}}
	items.versions[0], items.versions[99_999] = &packed{Version: 1}, &packed{Version: 100_000}
	if n := items.Items(schema.Find("findings/x")).Len(); n != 100_000 {
		t.Errorf("%d items", n)
	}
}
