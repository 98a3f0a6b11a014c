package toolset_test

import "testing"

func TestNewsNamesOnlyItemsThatCanBeClaimed(t *testing.T) {
	t.Parallel()
	for state, call := range map[string]string{
		"held":      `bb_claim {"key":"claims/b"}`,
		"blocked":   `bb_steer {"action":"edit","keys":["claims/b"],"needs":["claims/a"]}`,
		"assigned":  `bb_steer {"action":"edit","keys":["claims/b"],"for":"cat"}`,
		"paused":    `bb_steer {"action":"pause","keys":["claims/b*"]}`,
		"cancelled": `bb_steer {"action":"cancel","keys":["claims/b"]}`,
	} {
		t.Run(state, func(t *testing.T) {
			run(t, func(_ *testing.T, ann, bob *model) {
				ann.call("ok", ``, `bb_post {"items":[{"key":"claims/a","text":"t","for":"bob"},{"key":"claims/b","text":"t"}]}`)
				bob.do("claims/a", `"x"`)
				bob.do("claims/b", `"x"`)
				ann.call("ok", `^sent 2 items`, `bb_steer {"action":"retry","keys":["claims/*"],"status":"done"}`)
				ann.call("ok", ``, "%s", call)
				bob.call("ok", `\nNews: Your result was sent back: claims/a by ann\. [^/]*1 result[^/]*$`, `bb_list`)
				bob.hearsNothing()
				bob.call("ok", aLease, `bb_claim {"key":"claims/a"}`)
			})
		})
	}
}
