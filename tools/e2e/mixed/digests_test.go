//go:build wine

package mixed

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"slices"
)

// digests returns the digest of a node's state after each entry of the log that it has applied.
func (c *cluster) digests(node int) map[uint64]string {
	trace, err := os.ReadFile(c.traceFile(node))
	must(c.t, err)
	found := map[uint64]string{}
	for line := range bytes.Lines(trace) {
		var record struct {
			Applied struct {
				Index  uint64
				Digest string
			}
		}
		whole := json.Unmarshal(line, &record) == nil // a kill can cut a line short
		if whole && record.Applied.Digest != "" {
			found[record.Applied.Index] = record.Applied.Digest
		}
	}
	return found
}

func (c *cluster) compareDigests() {
	leader, err := c.Leader(c.t.Context())
	must(c.t, err)
	want := c.digests(slices.Index(c.Nodes, leader))
	indexes := slices.Sorted(maps.Keys(want))
	if len(indexes) < itemCount {
		c.t.Fatalf("the leader's trace has only %d entries", len(indexes))
	}
	for i, node := range c.Nodes {
		var got map[uint64]string
		must(c.t, c.Await(c.t.Context(), patience, node.Name+" did not catch up", func() bool {
			got = c.digests(i)
			return got[indexes[len(indexes)-1]] != ""
		}))
		for _, index := range indexes {
			if got[index] != want[index] {
				c.t.Fatalf("after entry %d, %s has the digest %q, and the leader has %q", index, node.Name, got[index], want[index])
			}
		}
	}
	c.t.Logf("the digests agree after each of %d entries", len(indexes))
}
