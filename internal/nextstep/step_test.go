package nextstep

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
)

var bareTool = regexp.MustCompile(`^(bb|mem|phase|msg)_`)

func TestEveryRuleNamesKnownRefusalsAndArguments(t *testing.T) {
	r := refusal{Result: &boardpb.Result{Missing: []string{"a"}}}
	for _, rule := range rules {
		for word := range strings.FieldsSeq(strings.ToUpper(rule.after)) {
			if boardpb.Code_value["CODE_"+word]+boardpb.Outcome_value["OUTCOME_"+word] == 0 {
				t.Errorf("%s is no code or outcome", word)
			}
		}
		for _, name := range hint.Names(rule.say + " " + rule.shell + " " + rule.http + " " + rule.tool) {
			if r.argument(name) == name {
				t.Errorf("%s is no argument", name)
			}
		}
		if text := hint.Shell(hint.New(rule.say + " " + rule.shell)); strings.Contains(text, "{") {
			t.Errorf("%q names an unknown action", text)
		}
		if text := hint.HTTP(hint.New(rule.say + " " + rule.http)); strings.Contains(text, "raftboard") || strings.Contains(text, " --") {
			t.Errorf("%q is not for HTTP", text)
		}
		if words := strings.Fields(rule.tool); slices.ContainsFunc(words, bareTool.MatchString) {
			t.Errorf("%q names a tool without braces", rule.tool)
		}
	}
}

func TestNoRefusalOverHTTPNamesACommand(t *testing.T) {
	for _, field := range []string{"", "owner", "members", "parked", "blocked", "full", "phases", "inputs", "parent", "credential c", "posted", "no_item", "input", "needed_result",
		"cancelled", "assigned", "paused", "running_limit", "rate_limit", "finished", "poster", "cycle", "after", "item", "rules"} {
		for _, key := range []string{"", "claims/a", "file:f-1", "phase:p", "msg:1"} {
			var results []*boardpb.Result
			for code := range boardpb.Code_name {
				results = append(results, &boardpb.Result{Code: boardpb.Code(code), Key: key, Field: field})
			}
			for outcome := range boardpb.Outcome_name {
				results = append(results, &boardpb.Result{Outcome: boardpb.Outcome(outcome), Key: key, Field: field})
			}
			for _, r := range results {
				if text := Of(Call{}, board.Explain(r)).HTTP(); strings.Contains(text, "raftboard") || strings.Contains(text, " --") || strings.Contains(text+r.Hint, "$") {
					t.Errorf("%v: %s", r, text)
				}
			}
		}
	}
}
