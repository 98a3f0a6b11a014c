package nextstep

import (
	"os/exec"
	"strings"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
)

func TestEveryRuleNamesKnownRefusalsAndArguments(t *testing.T) {
	r := refusal{Result: &boardpb.Result{Missing: []string{"a"}}}
	for _, rule := range rules {
		for _, word := range strings.Fields(strings.ToUpper(rule.after)) {
			if boardpb.Code_value["CODE_"+word]+boardpb.Outcome_value["OUTCOME_"+word] == 0 {
				t.Errorf("%s is no code or outcome", word)
			}
		}
		for _, name := range placeholder.FindAllString(rule.shell+rule.http+rule.tool, -1) {
			if r.argument(name) == name {
				t.Errorf("%s is no argument", name)
			}
		}
	}
}

func TestNoRefusalOverHTTPNamesACommand(t *testing.T) {
	for _, field := range []string{"", "owner", "members", "parked", "blocked", "full", "phases", "inputs", "parent", "credential c", "posted", "no_item", "input", "needed_result"} {
		for _, key := range []string{"", "claims/a", "file:f-1", "phase:p", "msg:1"} {
			var results []*boardpb.Result
			for code := range boardpb.Code_name {
				results = append(results, &boardpb.Result{Code: boardpb.Code(code), Key: key, Field: field})
			}
			for outcome := range boardpb.Outcome_name {
				results = append(results, &boardpb.Result{Outcome: boardpb.Outcome(outcome), Key: key, Field: field})
			}
			for _, r := range results {
				if hint := Of(Call{}, board.Explain(r)).HTTP(); strings.Contains(hint, "raftboard") || strings.Contains(hint, " --") {
					t.Errorf("%v: %s", r, hint)
				}
			}
		}
	}
}

func TestAShellReadsQuotedTextAsItWas(t *testing.T) {
	for _, text := range []string{"", "plain", "two words", "it's", "$HOME", "`echo x`", "a;b", "*", "#1", "a#1", "~", "a\nb", `a\b`} {
		if got, err := exec.Command("sh", "-c", "printf '[%s]' "+Quote(text)).Output(); err != nil || string(got) != "["+text+"]" {
			t.Errorf("%q became %s: %v", text, got, err)
		}
	}
}
