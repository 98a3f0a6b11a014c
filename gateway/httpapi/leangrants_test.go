package httpapi_test

import (
	"strings"
	"testing"
)

func TestALeanGrantCarriesItsInputOnceAndNamesItsLeaseFirst(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		input := `"` + strings.Repeat("x", 2000) + `"`
		for name := range strings.FieldsSeq("a b c d e") {
			c.call(200, "POST /items", `{"items":[{"key":"claims/`+name+`","value":`+input+"}]}")
		}
		const next = `{"next":"claims/*","ttl_ms":9000}`
		c.call(200, "POST /claims", next).want(`{"value":` + input + `,"input":` + input + "}")
		check := func(line, body, grant string, inputs int) string {
			got := c.call(200, line, body, "Raftboard-Lean-Grants: true").want(`{"renew":{"ttl_ms":9000}}`)
			handle := got.text(grant + "lease")
			if !strings.HasPrefix(got.body, `{"renew":{"leases":["`+handle) || strings.Count(got.body, input) != inputs || got.get(grant+"value_is_input") != true {
				t.Errorf("%s: %s", line, strings.ReplaceAll(got.body, input, "INPUT"))
			}
			return handle
		}
		check("POST /claims/"+check("POST /claims", next, "", 1)+"/complete", next, "claim.", 1)
		check("POST /claims/batch", `{"next":"claims/*","ttl_ms":9000,"count":2}`, "claims.0.", 2)
	})
}
