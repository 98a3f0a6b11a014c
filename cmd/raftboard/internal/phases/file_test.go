package phases

import (
	"fmt"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	boardpb "raftboard/fsm/pb"
)

func TestMistakesAreNamed(t *testing.T) {
	existing := []*boardpb.Phase{{Id: "first"}, {Id: "second", Dependencies: []string{"first"}}}
	many := func(count int) string {
		text := "phases:"
		for n := range count {
			text += fmt.Sprintf("\n  p%d:", n)
		}
		return text
	}
	for document, want := range map[string]string{
		"phases: {}":                                "defines no phases",
		"phases: [a]":                               "phases must be an object",
		"phases:\n  a:\n  a:":                       `line 3: phases has "a" twice`,
		"phases:\n  a: {needs: [b]}":                `line 2: unknown field "needs"`,
		"phases: {a: {dependencies: b}}":            "must be a list",
		"phases: {a: {dependencies: [null]}}":       "no null",
		"phases: {a: {expected_data: {k: {x: 1}}}}": `unknown field "x"`,
		"phases: {a: {dependencies: [b]}}":          `depends on "b", which is neither`,
		"phases: {first: {dependencies: [second]}}": "first needs second needs first",
		many(1023): "would have 1025 phases",
		many(1025): "has 1025 entries",
	} {
		var root yaml.Node
		if err := yaml.Unmarshal([]byte(document), &root); err != nil {
			t.Fatal(err)
		}
		file, err := parsePlan(root.Content[0])
		if err == nil {
			_, err = file.Ordered(existing)
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.60q: got %v, want %q", document, err, want)
		}
	}
}
