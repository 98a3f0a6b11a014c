package roundtrip_test

import (
	"encoding/json"
	"testing"

	"raftboard/client/typed/internal/roundtrip"
)

func TestAMismatchNeedsADroppedFieldAndAnUnsetOne(t *testing.T) {
	type common struct{ ID int }
	type request struct {
		common

		Turns []struct{ UserPrompt string } `json:"messages"`
		Raw   json.RawMessage
		Cache int `json:"-"`
	}
	for text, want := range map[string]roundtrip.Mismatch{
		``:         {},
		`{}`:       {},
		`{"id":1}`: {},
		`{"id":1,"messages":[],"raw":{"a":1},"cache":1}`: {},
		`{"id":1,"other":1}`:                             {Dropped: "other", Unset: ".Turns"},
		`{"other":1}`:                                    {Dropped: "other", Unset: ".ID", Certain: true},
		`{"id":1,"messages":[{"text":"a"}]}`:             {Dropped: "text", Unset: ".Turns.UserPrompt"},
		`{"a":1,"messages":[{"user-prompt":"a"}]}`:       {Dropped: "user-prompt", Unset: ".Turns.UserPrompt", Certain: true, Misspelt: true},
	} {
		var got roundtrip.Mismatch
		if found := roundtrip.Mismatched[*request]([]byte(text)); found != nil {
			got = *found
		}
		if got != want {
			t.Errorf("%s gives %+v, want %+v", text, got, want)
		}
	}
}
