package httpapi_test

import (
	"strings"
	"testing"
)

func TestAnAddedNamespaceReplacesTheDefaultForNestedKeysUnlessThatStrandsKeys(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		adding := func(namespace string) string {
			return strings.Replace(c.call(200, "GET /settings", "").body, `"namespaces":[`, `"namespaces":[`+namespace+",", 1)
		}
		c.call(200, "PUT /settings", adding(`{"pattern":"claims/run1/*","mode":"leased"}`))
		c.call(200, "POST /items", `{"key":"claims/run1/a","value":1}`)
		c.call(409, "POST /items", `{"key":"claims/run2/a","value":1}`).want(`{"code":"undeclared_namespace"}`)

		c.call(200, "POST /append/facts/a/b", "1")
		c.call(409, "PUT /settings", adding(`{"pattern":"facts/x/*","mode":"append"}`)).want(`{"code":"wrong_state"}`)
		c.call(400, "PUT /settings", adding(`{"pattern":"claims/run1/**","mode":"leased"}`)).want(`{"code":"namespace_overlap"}`)
	})
}
