package toolset_test

import (
	"strings"
	"testing"

	"raftboard/client/modeltext"
	"raftboard/fsm/state"
	"raftboard/fsm/view"
)

func TestEveryGuideShowsHowToCite(t *testing.T) {
	settings := state.DefaultSettings()
	for name, guide := range map[string]string{
		"Go client":    modeltext.Prompt(modeltext.GoClient, "b", settings),
		"HTTP tools":   modeltext.Prompt(modeltext.Tools, "b", settings),
		"MCP":          modeltext.Prompt(modeltext.MCP, "b", settings),
		"instructions": modeltext.Instructions("b", "ann", settings),
		"one item":     modeltext.ItemInstructions("b", "ann", "claims/a", "lease", settings),
		"schema":       view.Schema("b", settings.Namespaces),
	} {
		if !strings.Contains(guide, `"cites":["key@version"]`) {
			t.Errorf("the guide %q does not show cites", name)
		}
	}
	wantMatch(t, modeltext.Prompt(modeltext.CLI, "b", settings), `--cite key@version`)
}

func TestEachWritePointsOutARefThatItDoesNotCite(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, ann, bob *model) {
		bob.find("findings/a", "slow")
		bob.find("findings/b", "down")
		bob.post("claims/a", `"dig"`)
		held := ann.call("ok", aLease, `bb_claim {"key":"claims/a"}`)
		const (
			says  = `"content":"See findings/b@1 and (findings/a@1).","cites":["findings/b"]`
			note  = `\nNot cited: findings/a@1\. .*call `
			cites = `.*"cites":\["findings/b","findings/a@1"\]`
		)
		ann.call("ok", note+`bb_append`+cites, `bb_append {"key":"findings/c","summary":"s",%s}`, says)
		ann.call("ok", note+`bb_write.*expected_version 1`+cites, `bb_write {"key":"draft","summary":"s","expected_version":0,%s}`, says)
		ann.call("ok", note+`msg_post`+cites, `msg_post {%s}`, says)
		ann.call("ok", note+`bb_finish`+cites, `bb_finish {"lease":%q,"action":"save",%s}`, held, says)
		ann.call("ok", note+`bb_append`+cites, `bb_finish {"lease":%q,"action":"complete",%s}`, held, says)
		ann.call("ok", `Not cited: msg:1, draft@1\. `, `bb_append {"key":"facts/a","summary":"from draft@1","content":"as msg:1 says"}`)
	})
}

func TestAModelThatFollowsTheNoteHearsWhenItsSourceFalls(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		bob.find("findings/a", "slow")
		const write = `bb_append {"key":"findings/c","summary":"s","content":"%s findings/a@1",%s}`
		cites := ann.call("ok", `"cites":\[.*\]`, write, "By", `"cites":[]`)
		ann.call("ok", `^nothing was added.*Not cited: findings/a@1.*reworded`, write, "By", cites)
		ann.call("ok", `^findings/c@2 — s$`, write, "From", cites)
		ann.call("ok", `^nothing was added[^\n]*$`, write, "From", cites)
		must(bob.Client.Board("").Invalidate(t.Context(), "findings/a@1", "wrong"))
		ann.call("ok", `News: .*used in findings/c@2`, `bb_list`)
	})
}

func TestWhatOnlyLooksLikeARefIsNotPointedOut(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, ann, bob *model) {
		bob.find("findings/a", "slow")
		bob.post("draft", `"text"`)
		for _, text := range []string{"facts/a@1", "react@18 actions/checkout@4", "draft@1.2.3 draft@1st", "findings/a@2", "https://x.test/draft@1"} {
			ann.call("ok", ` — s$`, `bb_append {"key":"facts/a","summary":"s","content":%q}`, text)
		}
		ann.call("ok", ` — s$`, `bb_append {"key":"facts/a","summary":"s","content":"findings/a@1","cites":["kv:findings/a@1"]}`)
		ann.call("ok", ` — s$`, `bb_write {"key":"draft","summary":"s","content":"shorter than draft@1","expected_version":1}`)
	})
}
