package jsonscan

import (
	"encoding/json"
	"testing"
)

func TestAWrongTypeIsDescribedByTheNameOfItsField(t *testing.T) {
	var into struct {
		Needs []string
		Ops   []struct{ Key string }
	}
	for input, want := range map[string]string{
		`{"needs":["a",1]}`:      "needs has a JSON number in place of a string",
		`{"ops":[{},{"key":1}]}`: "key has a JSON number in place of a string",
		`[]`:                     "it has a JSON array in place of an object",
	} {
		if got := DescribeError(json.Unmarshal([]byte(input), &into)); got != want {
			t.Errorf("%s: got %q, want %q", input, got, want)
		}
	}
}
