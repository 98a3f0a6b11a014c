package state

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestAWalkThatSkipsKeysFindsAllThatMatch(t *testing.T) {
	t.Parallel()
	dice := rand.New(rand.NewPCG(1, 2))
	path := func(segments ...string) string {
		parts := make([]string, 1+dice.IntN(3))
		for i := range parts {
			parts[i] = segments[dice.IntN(len(segments))]
		}
		return strings.Join(parts, "/")
	}
	var keys []string
	for range 300 {
		keys = append(keys, path("a", "a-", "a.b", "a0", "ab", "b", "ba"))
	}
	keys = slices.Compact(slices.Sorted(slices.Values(append(keys, "phase:a", "a/*"))))
	for range 2000 {
		p, _ := ParsePattern(path("a", "ab", "b", "*", "a*", "*a", "a*b") + []string{"", "/**"}[dice.IntN(2)])
		var found []string
		for from, more := "", true; more; more = from != "" {
			entry, match := "", ""
			if i, _ := slices.BinarySearch(keys, from); i < len(keys) {
				entry = keys[i]
			}
			if match, from = p.step(entry); match != "" {
				found = append(found, match)
			}
		}
		want := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return CheckKey(key) != "" || !p.Match(key) })
		if !slices.Equal(found, want) {
			t.Fatalf("%s: found %v, want %v", p, found, want)
		}
	}
}
