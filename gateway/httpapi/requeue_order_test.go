package httpapi_test

import (
	"path"
	"slices"
	"testing"
)

func TestARetryByPatternFollowsEditedPrerequisites(t *testing.T) {
	t.Parallel()
	for name, waits := range map[string]func(key string) string{
		"needs":           func(key string) string { return `"needs":["` + key + `"]` },
		"after a key":     func(key string) string { return `"after":["` + key + `"]` },
		"after a pattern": func(key string) string { return `"after":["` + path.Dir(key) + `/*"]` },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t, func(t *testing.T, c *session) {
				c.post("a/1", "b/1", "c/1", "d/1")
				want := []string{"claims/d/1", "claims/c/1", "claims/b/1", "claims/a/1"}
				for i, key := range want[1:] {
					c.call(200, "POST /items/edit", `{"key":"`+key+`",`+waits(want[i])+`}`)
				}
				for range want {
					c.call(200, c.call(200, "POST /claims", `{"next":"claims/**"}`).leaseRoute("complete"), "{}")
				}
				c.call(200, "POST /items/retry", `{"status":"done","pattern":"claims/**","expect":4}`).want(`{"count":4,"skipped":null}`)
				if got := c.call(200, "GET /events?kind=reopen", "").column("events", "key"); !slices.Equal(got, want) {
					t.Errorf("the items came back in the order %v, so a waiting worker would have run one on an old result", got)
				}
			})
		})
	}
}
