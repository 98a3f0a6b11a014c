package httpapi_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/transport"
	"raftboard/transport/clustertest"
)

// wantClosed expects that a stream has no further event.
func (s *streamReader) wantClosed() {
	s.t.Helper()
	for s.lines.Scan() {
		if strings.HasPrefix(s.lines.Text(), "data:") {
			s.t.Fatalf("the stream goes on with %s", s.lines.Text())
		}
	}
}

// nextAtOnce is next for an event that must not wait for the node's next look at the run.
func (s *streamReader) nextAtOnce(want string) *reply {
	s.t.Helper()
	began := time.Now()
	got := s.next(want)
	if waited := time.Since(began); waited > time.Second {
		s.t.Fatalf("%s came after %v", got.body, waited)
	}
	return got
}

const acceptJSON = "Accept: application/json"

func TestAReaderGetsTheLastAttemptsPiecesFromAnyNode(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(_ *testing.T, c *session) {
		c.postJobs("a")
		s := c.at(1).stream("/follow/claims/a")
		s.next("state").want(`{"kind":"state","key":"claims/a","state":"ready"}`)
		held := c.beginJob("a")
		s.nextAtOnce("state").want(`{"state":"held"}`)
		synctest.Wait()
		const pieces = `{"pieces":[{"step":"plan","value":"one\n\nevent: end\r\n"},{"step":"draft","value":{"n":` + "\r\n" + `1}},{"value":null}]}`
		for range 2 {
			c.call(200, held.leaseRoute("emit"), pieces, "Idempotency-Key: once")
		}
		s.nextAtOnce("piece").want(`{"step":"plan","value":"one\n\nevent: end\r\n"}`)
		s.next("piece").want(`{"step":"draft","value":{"n":1}}`)
		s.next("piece").want(`{"step":""}`)
		synctest.Wait()
		c.call(200, held.leaseRoute("report"), `{"progress":"half"}`)
		s.nextAtOnce("progress").want(`{"progress":"half"}`)
		c.call(200, held.leaseRoute("steps"), `{"steps":[{"name":"plan","value":1}]}`)
		c.call(200, held.leaseRoute("fail"), `{"retry_after_ms":0}`)
		c.call(409, held.leaseRoute("emit"), `{"pieces":[{"value":"late"}]}`)

		lease := c.beginJob("a").text("lease")
		c.call(200, "POST /sync", `{"parts":[`+leasePart(lease, `"emit":[{"step":"draft","value":"two"}]`)+","+leasePart(lease, `"complete":{"result":7}`)+`]}`,
			"Idempotency-Key: last").want(`{"parts":[{"outcome":"ok"},{"outcome":"ok"}]}`)
		s = c.at(2).stream("/follow/claims/a?after=ignored", "Last-Event-ID: "+s.lastID)
		s.next("state").want(`{"state":"ready"}`)
		s.next("reset").want(`{"step":""}`)
		s.next("reset").want(`{"step":"draft"}`)
		s.next("state").want(`{"state":"held"}`)
		s.next("piece").want(`{"step":"draft","value":"two"}`)
		s.next("end").want(`{"state":"done","result":7}`)
		s.wantClosed()

		c.call(200, "GET /follow/claims/a?after="+s.lastID, "", acceptJSON).want(`{"events":[{"kind":"end"}]}`)
		c.call(200, "GET /follow/claims/a", "", acceptJSON).want(`{"events":[{"state":"ready"},{"state":"held"},{"step":"plan"},
			{"state":"ready"},{"state":"held"},{"value":"two"},{"kind":"end"}]}`)
	})
}

func TestAReaderOfChildrenHearsOfThoseThatArePostedLater(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.postJobs("top", "shared", "other")
		shared := c.beginJob("shared")
		c.call(200, shared.leaseRoute("emit"), `{"pieces":[{"value":"early"}]}`)
		top := c.beginJob("top")
		c.call(200, top.leaseRoute("emit"), `{"pieces":[{"value":"own"}]}`)
		s := c.stream("/follow/claims/top?children=true")
		s.next("state")
		s.next("state")
		s.next("piece")
		synctest.Wait()
		c.call(200, "POST /items?lease="+top.text("lease"), `{"child":true,"key":"claims/a","value":1}`)
		s.nextAtOnce("state").want(`{"key":"claims/a","state":"ready"}`)
		c.beginJob("a", "a1")
		s.next("state").want(`{"key":"claims/a","state":"held"}`)
		s.next("state").want(`{"key":"claims/a1","state":"ready"}`)
		grandchild := c.beginJob("a1")
		s.next("state")
		synctest.Wait()
		c.call(200, c.beginJob("other").leaseRoute("emit"), `{"pieces":[{"value":"not of this run"}]}`)
		c.call(200, grandchild.leaseRoute("emit"), `{"pieces":[{"value":"deep"}]}`)
		s.nextAtOnce("piece").want(`{"key":"claims/a1","value":"deep"}`)
		c.call(200, grandchild.leaseRoute("fail"), `{"park":true,"reason":"no source"}`)
		s.nextAtOnce("end").want(`{"key":"claims/a1","state":"parked","reason":"~no source"}`)

		// The past of an item that the job takes over comes when it joins.
		c.call(200, "POST /items?lease="+top.text("lease"), `{"child":true,"accept_identical":true,"key":"claims/shared","value":1}`)
		s.nextAtOnce("state").want(`{"key":"claims/shared","state":"ready"}`)
		s.next("state")
		s.next("reset")
		s.next("piece").want(`{"key":"claims/shared","value":"early"}`)
		c.call(200, top.leaseRoute("complete"), `{"result":1}`)
		s.nextAtOnce("end").want(`{"key":"claims/top"}`)
		s.wantClosed()
	})
}

func TestBadCursorsAndPiecesAreRefused(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(404, "GET /follow/claims/a", "")
		c.postJobs("a", "b")
		cursor := c.call(200, "GET /follow/claims/a", "", acceptJSON).text("events.0.cursor")
		c.call(400, "GET /follow/claims/a?after=17", "").want(`{"field":"after","hint":"~such as 9f2c"}`)
		c.call(400, "GET /follow/claims/a?after="+strings.Replace(cursor, ".", ".zzz", 1), "", acceptJSON).want(`{"detail":"~ahead"}`)
		c.call(400, "GET /follow/claims/b?after="+cursor, "", acceptJSON).want(`{"detail":"~another key"}`)
		c.call(400, "GET /follow/claims/a?children=true&after="+cursor, "", acceptJSON).want(`{"detail":"~children=false"}`)

		held := c.beginJob("a")
		for _, pieces := range []string{`[]`, `[{}]`, `[{"value":1,"reset":true}]`, `[{"step":"a\nb","value":1}]`} {
			c.call(400, held.leaseRoute("emit"), `{"pieces":`+pieces+`}`)
		}
		c.call(413, held.leaseRoute("emit"), fmt.Sprintf(`{"pieces":[{"value":%q}]}`, strings.Repeat("x", 64<<10)))
		c.call(200, held.leaseRoute("complete"), `{"result":1}`)
		c.call(200, "POST /purge", `{"pattern":"claims/a"}`)
		c.postJobs("a")
		c.call(400, "GET /follow/claims/a?after="+cursor, "", acceptJSON).want(`{"detail":"~earlier item"}`)
	})
}

func TestAHookSeesPiecesJoinedAndItsRejectionLeavesAGap(t *testing.T) {
	t.Parallel()
	rejectsPasswords := clustertest.Options{Nodes: 1, Configure: func(_ int, c *transport.Config) {
		c.Hooks.BeforeWrite = func(_ context.Context, e *transport.Exchange) (string, error) {
			for _, text := range e.Texts {
				if strings.Contains(text.Text, "hunter2") {
					return "no passwords", nil
				}
			}
			return "", nil
		}
	}}
	runCluster(t, rejectsPasswords, func(_ *testing.T, c *session) {
		c.postJobs("a")
		held := c.beginJob("a")
		c.call(200, held.leaseRoute("emit"), `{"pieces":[{"step":"one","value":"hun"},{"step":"old","value":"x"}]}`)
		c.call(403, held.leaseRoute("emit"), `{"pieces":[{"step":"old","reset":true},{"step":"one","value":"ter"},{"step":"one","value":"2"}]}`)
		c.call(403, held.leaseRoute("emit"), `{"pieces":[{"step":"two","value":"hunter2"}]}`)
		lease := held.text("lease")
		c.call(200, "POST /sync", `{"parts":[`+leasePart(lease, `"emit":[{"step":"hunter2","value":1}]`)+","+leasePart(lease, `"complete":{"result":7}`)+`]}`,
			"Idempotency-Key: last").want(`{"parts":[{"code":"forbidden"},{"outcome":"ok"}]}`)
		c.call(200, "GET /follow/claims/a", "", acceptJSON).want(`{"events":[{},{},{"value":"hun"},{"kind":"gap","step":"one","reason":"~hook"},
			{"kind":"gap","step":"two"},{"kind":"gap","step":""},{"result":7}]}`)
	})
}
