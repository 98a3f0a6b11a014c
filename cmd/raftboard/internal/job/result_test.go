package job

import (
	"errors"
	"strings"
	"testing"

	"raftboard/fsm/state"
)

func TestOutputIsJSONOnlyIfThatChangesNothing(t *testing.T) {
	for stdout, want := range map[string]string{
		"": "", "\n": `""`, " {\"a\": 1}\n": `{"a": 1}`, "\ufeff[1]\r\n": "[1]", "42\n": "42", "-0.25": "-0.25", "true\n": "true", "null": "null",
		"007\n": `"007"`, " text \n": `" text "`, "1\n2\n\n": `"1\n2\n"`, `{"a":1,"a":2}`: `"{\"a\":1,\"a\":2}"`,
	} {
		if got, err := (Form{}).Result([]byte(stdout)); err != nil || string(got) != want {
			t.Errorf("%q becomes %q, %v; want %q", stdout, got, err, want)
		}
	}
}

func TestAnUnclearOutputNeedsAFlag(t *testing.T) {
	for _, stdout := range []string{"3.10", "3.0", "1234e56", "1e+21", "-0", "9007199254740993", `"To be"`, "  42", "true ", "\ufeff1"} {
		if got, err := (Form{}).Result([]byte(stdout + "\n")); !errors.Is(err, ErrUnclear) {
			t.Errorf("%q becomes %q, %v", stdout, got, err)
		}
		if got, err := (Form{JSON: true}).Result([]byte(stdout)); err != nil || string(got) != strings.Trim(stdout, " \ufeff") {
			t.Errorf("as JSON, %q becomes %q, %v", stdout, got, err)
		}
		got, err := Form{Text: true}.Result([]byte(stdout))
		if text, _ := TextOf(got); err != nil || text != stdout {
			t.Errorf("as text, %q becomes %q, %v", stdout, got, err)
		}
	}
}

func TestOutputThatMakesNoResult(t *testing.T) {
	for stdout, want := range map[string]error{"\xff": ErrNotText, "a\x00": ErrNotText, strings.Repeat(`"`, state.MaxValueBytes/2): errTooLarge,
		"[" + strings.Repeat("1,", state.MaxValueBytes/2) + "1]": errTooLarge} {
		if _, err := (Form{}).Result([]byte(stdout)); !errors.Is(err, want) {
			t.Errorf("%.10q gives %v, want %v", stdout, err, want)
		}
	}
	if _, err := (Form{JSON: true}).Result([]byte("Sure! {}")); !errors.Is(err, ErrNotJSON) {
		t.Errorf("prose under --json gives %v", err)
	}
}
