package main

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestATurnFailsUnlessEachItemHasItsOwnResult(t *testing.T) {
	text, err := readProse("../../../docs")
	if err != nil {
		t.Fatal(err)
	}
	work := text.batch(0, 2)
	first, second := document{work.items[0].Value.Text[:resultBytes]}, document{work.items[1].Value.Text[:resultBytes]}
	for name, results := range map[string]map[string]document{
		"right":   {"claims/r0/0": first, "claims/r0/1": second},
		"swapped": {"claims/r0/0": second, "claims/r0/1": first},
		"missing": {"claims/r0/0": first},
	} {
		answer, _ := json.Marshal(results)
		if err := work.check(answer); (err == nil) != (name == "right") {
			t.Errorf("%s results: %v", name, err)
		}
	}
}

func TestAClientIsComparedWithItsOwnReleaseAndWithBullMQ(t *testing.T) {
	got := tableRows([]*side{
		{name: "go", steps: "5", costs: []cost{{1, 1}, {1, 3}}},
		{name: "go", isEarlier: true, costs: []cost{{4, 4}, {2, 2}}},
		{name: "python", isEarlier: true, costs: []cost{{9, 9}, {9, 9}}},
		{name: bullMQ, costs: []cost{{1, 1}, {1, 1}}},
	})
	if want := "| 5 | go | 3.00 | 1.00 | 2.00 | 0.50 (0.25–1.00) | 1.50 (1.00–2.00) |\n"; !strings.HasPrefix(got, want) {
		t.Errorf("got\n%swant first\n%s", got, want)
	}
}
