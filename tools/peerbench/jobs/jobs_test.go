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
	sides := []*side{
		{name: "typescript", steps: "5", costs: []cost{{1, 1, 2}, {1, 3, 2}}},
		{name: "python", steps: "5", costs: []cost{{1, 1, 9}, {1, 3, 9}}},
		{name: "typescript", isEarlier: true, costs: []cost{{4, 4, 1}, {2, 2, 3}}},
		{name: "go", isEarlier: true, costs: []cost{{9, 9, 9}, {9, 9, 9}}},
		{name: bullMQ, costs: []cost{{1, 1, 1}, {1, 1, 1}}},
	}
	for got, want := range map[string]string{
		tableRows(sides): "| 5 | typescript | 3.00 | 1.00 | 2.00 | 0.50 (0.25–1.00) | 1.50 (1.00–2.00) | 1.0: MISSED |\n" +
			"| 5 | python | 3.00 | 1.00 | 2.00 |  | 1.50 (1.00–2.00) | 1.5: met |\n",
		oneSlotRows(sides): "| typescript | 2.00 | 1.00 (0.67–2.00) | 1.1: met |\n| python | 9.00 |  |  |\n",
	} {
		if !strings.HasPrefix(got, want) {
			t.Errorf("got\n%swant first\n%s", got, want)
		}
	}
}
