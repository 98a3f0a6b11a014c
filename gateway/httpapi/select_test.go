package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestSelectFiltersSortsAndRanksValues(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const route = "GET /select?pattern=results/**&"
		c.call(200, route, "").want(`{"keys":[],"total":0}`)
		for i, value := range []string{`{"user":{"level":10},"note":"tea"}`, `{"user":{"level":9},"text":"tea"}`, `{"user.level":9,"tags":["a","b"]}`, `"tea"`} {
			c.call(200, fmt.Sprint("PUT /keys/results/guest/", i), value)
		}
		for query, order := range map[string]string{
			`where={"user.level":9}`: "12", `where={"user":{"level":{"$gt":9}}}`: "0", `where={"user.level":9.0}&where={"tags.-1":"b"}`: "2",
			"order=user.level": "3120", "order=user.level&distinct&offset=1": "10", "text=tea&member=text&limit=3": "102", "offset=4294967295": "",
		} {
			var rows []string
			for _, name := range order {
				rows = append(rows, fmt.Sprintf(`{"key":"results/guest/%c"}`, name))
			}
			c.call(200, route+query, "").want(`{"keys":[` + strings.Join(rows, ",") + `]}`)
		}
		c.call(200, "GET /find?text=tea+guest&member=text", "").want(`{"hits":[{"key":"results/guest/1","snippet":"tea"}]}`)
		for _, query := range []string{"where={", "order=%ff", `where={"a":[{"$in":1}]}`, `where={"a":{"$gt":"x"}}`, strings.Repeat("order=a&", 17)} {
			c.call(400, route+query, "")
		}
	})
}

func TestOnlyTheSelectedPageCountsAsRead(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		for i := range 3 {
			c.call(200, "POST /append/facts/a", fmt.Sprintf(`{"n":%d,"text":"tea"}`, i))
		}
		c.call(200, `GET /select?pattern=facts/*&where={"n":{"$gt":0}}&text=tea&limit=1`, "", "Raftboard-As: bob").want(`{"total":2}`)
		time.Sleep(3 * time.Second) // receipts follow their reads
		synctest.Wait()
		for version, readers := range []string{"", `{"principal":"bob"}`, ""} {
			c.call(200, fmt.Sprint("GET /readers?ref=facts/a@", version+1), "").want(`{"readers":[` + readers + `]}`)
		}
	})
}

func TestASelectionDoesNotSortByLongLists(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "POST /append/facts/a", `{"n":1,"list":[`+strings.Repeat("0,", 127)+`0]}`)
		c.call(200, "GET /select?pattern=facts/*&order=n", "")
		c.call(400, "GET /select?pattern=facts/*&order=list", "").want(`{"field":"order"}`)
	})
}
