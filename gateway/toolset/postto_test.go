package toolset_test

import "testing"

func TestAModelPostsToAQueueWithoutKeys(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		const post, answer = `bb_post {"to":"claims","items":[{"text":"t"},{"text":"t"}]}`, `^posted 2 items: claims/\w{18}, claims/\w{18}`
		ann.call("bad_request", `give to`, `bb_post {"items":[{"text":"t"}]}`)
		ann.call("bad_request", `no key`, `bb_post {"to":"claims","items":[{"key":"claims/a","text":"t"}]}`)
		ann.call("ok", answer, post)
		ann.Key = "resent"
		if first, again := ann.call("ok", answer, post), ann.call("ok", answer, post); first != again {
			t.Errorf("the call got %q, and then %q", first, again)
		}
		ann.Key = ""
		ann.call("ok", `^4 ready`, `bb_claims`)
	})
}
