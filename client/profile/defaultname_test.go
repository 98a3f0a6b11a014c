package profile

import (
	"encoding/json"
	"os"
	"testing"

	"raftboard/fsm/state"
)

func TestEveryAccountGetsTheLegalNameOfTheSharedTable(t *testing.T) {
	text, err := os.ReadFile("../testdata/default_names.json")
	if err != nil {
		t.Fatal(err)
	}
	var table struct {
		Cases []struct {
			Domain, Account, Name string
			UID                   int
		}
	}
	if err := json.Unmarshal(text, &table); err != nil || len(table.Cases) == 0 {
		t.Fatalf("the table has no cases: %v", err)
	}
	for _, c := range table.Cases {
		got := nameFor(c.Domain+c.Account, c.UID)
		if why := state.CheckName(got); got != c.Name || why != "" {
			t.Errorf("%+v: got %q %s", c, got, why)
		}
	}
}
