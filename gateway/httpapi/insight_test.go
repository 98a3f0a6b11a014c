package httpapi_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// attempt claims a key and ends the lease by a route.
func (c *session) attempt(key, route, body string) {
	c.t.Helper()
	c.call(200, c.call(200, "POST /claims", `{"key":"`+key+`"}`).leaseRoute(route), body)
}

func (c *session) postItems(items ...*boardpb.Item) {
	c.t.Helper()
	for _, item := range items {
		item.Value = []byte("1")
	}
	if _, err := c.Dial("lead").Board("default").PostAll(c.t.Context(), items, client.PostAllOptions{}); err != nil {
		c.t.Fatal(err)
	}
}

func numberedItems(prefix string, n int) (items []*boardpb.Item) {
	for i := range n {
		items = append(items, &boardpb.Item{Key: prefix + strconv.Itoa(i)})
	}
	return items
}

func (c *session) setRule(rule *boardpb.QueueSet) {
	c.t.Helper()
	if r, err := c.Dial("lead").Board("default").SetQueue(c.t.Context(), rule); err != nil {
		c.t.Fatal(r, err)
	}
}

func (c *session) cancelItem(key string) {
	c.t.Helper()
	if _, err := c.Dial("lead").Board("default").Cancel(c.t.Context(), client.Selection{Pattern: key}, client.CancelOptions{Reason: "not needed"}); err != nil {
		c.t.Fatal(err)
	}
}

func TestASearchShowsPreviewsOnlyWhenAsked(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /items", `{"items":[{"key":"claims/a","value":"`+strings.Repeat("x", 300)+`"},{"key":"claims/b","value":2},{"key":"claims/c","value":3}]}`)
		c.attempt("claims/a", "complete", `{"result":"fine"}`)
		c.attempt("claims/b", "fail", `{"park":true,"reason":"`+strings.Repeat("y", 500)+`KeyError: k"}`)
		c.cancelItem("claims/c")
		c.call(200, "PUT /keys/draft", `[4]`)
		c.call(200, "GET /search?previews=true", "").want(`{"matches":[
			{"input":{"text":"\"` + strings.Repeat("x", 239) + `","bytes":302,"truncated":true,"ref":"claims/a@1"},"result":{"text":"\"fine\"","truncated":null},"error":null},
			{"input":{"text":"2"},"result":null,"error":{"text":"~yKeyError: k","bytes":511,"truncated":true}},
			{"error":{"text":"cancelled by lead: not needed"}},
			{"key":"draft","input":null,"value":{"text":"[4]"}}]}`)
		c.call(200, "GET /search?status=done", "").want(`{"matches":[{"input":null,"result":null}]}`)
		c.call(200, "GET /search?status=cancelled", "").want(`{"matches":[{"key":"claims/c"}]}`)
		c.call(200, "GET /search?status=parked", "").want(`{"matches":[{"key":"claims/b"}]}`)
	})
}

func TestFailuresAreGroupedAndASearchListsOneGroup(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "GET /failures", "").want(`{"total":0,"groups":[]}`)
		c.postItems(numberedItems("claims/p", 10)...)
		for i, more := range []string{`,"park":true`, `,"retry_after_ms":600000`, ``, ``, `,"park":true`, ``} {
			time.Sleep(time.Second)
			c.attempt(fmt.Sprint("claims/p", i), "fail", fmt.Sprintf(`{"reason":"HTTP 429 for claims/p%d after %d ms"%s}`, i, 90*i, more))
		}
		c.call(200, "POST /claims", `{"key":"claims/p3"}`)
		c.cancelItem("claims/p4")
		c.attempt("claims/p5", "complete", `{}`)
		c.attempt("claims/p6", "fail", `{"reason":"HTTP 500 for claims/p6 after 1 ms","park":true}`)
		c.attempt("claims/p7", "release", `{}`)
		c.attempt("claims/p8", "fail", `{"reason":"HTTP 500 for claims/p8 after 1 ms","park":true}`)
		c.call(200, "POST /items/retry", `{"status":"parked","key":"claims/p8"}`)
		c.call(200, "POST /claims", `{"key":"claims/p8"}`)

		id := c.call(200, "GET /failures", "").want(`{"total":5,"parked":2,"others":0,"groups":[
			{"reason":"HTTP 429 for <key> after <n> ms","count":4,"parked":1,"example":{"key":"claims/p3","reason":"HTTP 429 for claims/p3 after 270 ms"}},
			{"reason":"HTTP 500 for <key> after <n> ms","count":1,"parked":1}]}`).text("groups.0.id")
		c.call(200, "GET /failures?limit=1", "").want(`{"total":5,"others":1,"groups":[{"count":4}]}`)
		c.call(200, "GET /failures?pattern=claims/*6", "").want(`{"total":1}`)
		c.call(200, "GET /search?count=true&limit=2&after=claims/p0&failure="+id, "").want(`{"total":4,"matches":[{"key":"claims/p1"},{"key":"claims/p2"}],"next":"claims/p2"}`)
		c.call(200, "GET /search?status=parked&failure="+id, "").want(`{"matches":[{"key":"claims/p0"}]}`)
		c.call(400, "GET /search?failure=429", "").want(`{"field":"failure"}`)
		c.call(0, "GET /failures?pattern=facts/*", "").want(`{"code":"wrong_mode"}`)
		c.call(200, "POST /fork", `{"to":"copy"}`)
		c.call(200, "GET /v1/boards/copy/search?status=parked&failure="+id, "").want(`{"matches":[{"key":"claims/p0"}]}`)
	})
}

func TestAGraphShowsBothDirectionsAndCountsWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.postItems(&boardpb.Item{Key: "claims/a"}, &boardpb.Item{Key: "claims/b"},
			&boardpb.Item{Key: "claims/mid", Needs: []string{"claims/a", "claims/b"}},
			&boardpb.Item{Key: "claims/x", Needs: []string{"claims/mid"}}, &boardpb.Item{Key: "claims/y", Needs: []string{"claims/mid", "claims/x"}},
			&boardpb.Item{Key: "claims/last", After: []string{"claims/*"}})
		c.attempt("claims/a", "complete", `{}`)
		c.call(200, "GET /graph?key=claims/mid", "").want(`{"nodes":[{"key":"claims/mid","level":0,"status":"blocked","more_dependents":null},
			{"key":"claims/b","level":-1,"status":"ready"},{"key":"claims/a","level":-1,"status":"done"},
			{"key":"claims/x","level":1},{"key":"claims/y","level":1},{"key":"claims/last","level":1}],
			"edges":[{"from":"claims/b","to":"claims/mid","kind":"needs"},{"from":"claims/a"},{"to":"claims/x"},{"to":"claims/y"},
			{"from":"claims/mid","to":"claims/last","kind":"after"},{"from":"claims/x","to":"claims/y"},{"to":"claims/last"},{"to":"claims/last"}]}`)
		c.call(200, "GET /graph?key=claims/mid&limit=1", "").want(`{"nodes":[{"more_prerequisites":1,"more_dependents":2},{"key":"claims/b"},{"key":"claims/x","more_dependents":2}]}`)
		c.call(200, "GET /graph?key=claims/x&depth=1", "").want(`{"nodes":[{},{"key":"claims/mid","more_prerequisites":2},{},{}]}`)
		c.call(200, "GET /graph?key=claims/last", "").want(`{"nodes":[{},{"key":"claims/*","level":-1,"status":null,"counts":{"entries":5,"done":1,"ready":1,"blocked":3}}],
			"edges":[{"from":"claims/*","to":"claims/last","kind":"after"}]}`)
		c.attempt("claims/b", "complete", `{}`)
		c.attempt("claims/mid", "complete", `{}`)
		c.call(200, "POST /purge", `{"pattern":"claims/a*"}`)
		c.call(200, "GET /graph?key=claims/mid&limit=2", "").want(`{"nodes":[{},{"key":"claims/a","status":"removed"},{"status":"done"},{},{}]}`)
		c.call(404, "GET /graph?key=claims/none", "")
		c.call(400, "GET /graph?key=claims/*", "")
	})
}

func TestWorkersAreListedWithRatesAndLastErrors(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		ann, bob := c.with("Raftboard-As: ann"), c.with("Raftboard-As: bob")
		c.postItems(numberedItems("claims/p", 8)...)
		bob.attempt("claims/p0", "fail", `{"reason":"first"}`)
		bob.attempt("claims/p1", "fail", `{"reason":"second"}`)
		c.call(200, "POST /claims", `{"key":"claims/p7","ttl_ms":5000}`, "Raftboard-As: dead")
		for i := range 4 {
			ann.attempt(fmt.Sprint("claims/p", i), "complete", `{}`)
			time.Sleep(5 * time.Second)
		}
		bob.call(200, "POST /claims", `{"key":"claims/p5"}`)
		waited := make(chan struct{})
		go func() {
			defer close(waited)
			c.call(409, "POST /claims", `{"next":"claims/q*","wait_ms":2000}`, "Raftboard-As: idle")
		}()
		time.Sleep(100 * time.Millisecond)
		all := c.call(200, "GET /workers", "").want(`{"total":4,"workers":[{"name":"ann","done":4,"failed":0,"held":0,"last_error":null},
			{"name":"bob","held":1,"done":0,"failed":2,"last_error":{"key":"claims/p1","text":"second"}},
			{"name":"dead","failed":1,"last_error":{"text":"the lease expired"}},{"name":"idle","waiting":1}]}`)
		if rate, _ := strconv.ParseFloat(all.text("workers.0.per_second"), 64); rate < 0.19 || rate > 0.2 {
			t.Errorf("4 items in 20 s are %v a second", rate)
		}
		if expired := all.text("workers.2.last_error.time"); all.text("workers.2.last_seen") >= expired {
			t.Error("an expiry counts as a sign of life:", all.body)
		}
		c.call(200, "GET /workers?window_ms=7000&pattern=claims/p*", "").want(`{"workers":[{"name":"ann","done":1},{"name":"bob","held":1,"failed":0}]}`)
		c.call(200, "GET /workers?limit=2", "").want(`{"total":4,"workers":[{"name":"bob"},{"name":"idle"}]}`)
		c.call(400, "GET /workers?window_ms=5", "").want(`{"field":"window_ms"}`)
		<-waited
	})
}

// Each second one random thing happens to one of a few keys, and the real counts are noted.
func TestActivityGivesBackTheCountsOfEachEarlierSecond(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const steps = 250
		board, random := c.Dial("lead").Board("default"), rand.New(rand.NewPCG(1, 2))
		leases, happened := map[string]*reply{}, map[string]int{}
		var want []string
		for range steps {
			time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(1100 * time.Millisecond)))
			key := fmt.Sprint("claims/k", random.IntN(5))
			end := func(route, body string) {
				if l := leases[key]; l != nil && c.call(0, l.leaseRoute(route), body).StatusCode == 200 {
					happened[route]++
				}
			}
			switch n := random.IntN(14); n {
			case 0, 1:
				if c.call(0, "POST /items", `{"key":"`+key+`","value":1}`).StatusCode == 200 {
					happened["post"]++
				}
			case 2, 3, 4, 5:
				if r := c.call(0, "POST /claims", `{"key":"`+key+`","ttl_ms":600000}`); r.StatusCode == 200 {
					leases[key] = r
				}
			case 6:
				end("complete", `{}`)
			case 7, 8:
				if n == 8 {
					end("fail", `{"park":true}`)
				} else if c.call(0, "GET /keys/"+key, "").StatusCode == 200 { // the delay of a lock ends without an event
					end("fail", `{"retry_after_ms":600000}`)
				}
			case 9:
				end("release", `{}`)
			case 10:
				did, _ := board.Cancel(t.Context(), client.Selection{Pattern: key}, client.CancelOptions{}) // most states refuse
				happened["cancel"] += int(did.Changed)
			case 11, 12:
				_, _ = board.Retry(t.Context(), client.Selection{Pattern: key, Statuses: []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_PARKED,
					boardpb.ItemStatus_ITEM_STATUS_CANCELLED, boardpb.ItemStatus_ITEM_STATUS_DONE, boardpb.ItemStatus_ITEM_STATUS_DELAYED}}, client.RetryOptions{Note: "again"})
			case 13:
				c.call(0, "DELETE /keys/"+key, "")
			}
			q, _, err := board.Queue(t.Context(), "claims/*", client.ReadOptions{})
			if err != nil {
				t.Fatal(err)
			}
			want = append(want, fmt.Sprint(q.Counts.Ready+q.Counts.Delayed, q.Counts.Held))
		}
		for _, pattern := range []string{"", "claims/k*"} {
			points := c.call(200, "GET /activity?window_ms=400000&points=400&pattern="+pattern, "").want(`{"step_ms":1000,"truncated":false}`).get("points").([]any)
			sums := map[string]int{}
			for i, p := range points[len(points)-steps:] {
				point := p.(map[string]any)
				if got := fmt.Sprint(point["waiting"], " ", point["held"]); got != want[i] {
					t.Fatalf("second %d: waiting and held are %s, want %s", i, got, want[i])
				}
				for name, member := range map[string]string{"post": "posted", "complete": "done", "fail": "failed", "cancel": "cancelled"} {
					n, _ := strconv.Atoi(fmt.Sprint(point[member]))
					sums[name] += n
				}
			}
			for name, sum := range sums {
				if sum != happened[name] || sum == 0 {
					t.Errorf("%s: %d in the points, and %d happened", name, sum, happened[name])
				}
			}
		}
	})
}

func TestActivityBeginsWhereTheEventsDo(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "GET /activity?points=1", "").want(`{"truncated":false}`)
		c.postItems(numberedItems("claims/p", 3)...)
		time.Sleep(5 * time.Second)
		c.call(200, "POST /fork", `{"to":"copy"}`)
		time.Sleep(10 * time.Second)
		forked := c.call(200, "GET /v1/boards/copy/activity?window_ms=60000&points=1", "").want(`{"truncated":true}`)
		from, _ := time.Parse(time.RFC3339, forked.text("from"))
		if age := time.Since(from); age < 10*time.Second || age > 11*time.Second || forked.text("points.0.waiting") != "3" {
			t.Error(forked.body)
		}
		c.call(200, "GET /v1/boards/copy/activity?window_ms=5000", "").want(`{"truncated":false}`)
	})
}

func TestTheTimeLeftFollowsTheRateAndTheRules(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		wantSeconds := func(pattern string, least, most int, members string) {
			t.Helper()
			r := c.call(200, "GET /forecast?pattern="+pattern, "").want(`{"queues":[` + members + `]}`)
			if ms, _ := strconv.Atoi(r.text("queues.0.time_left_ms")); ms < 1000*least || ms > 1000*most {
				t.Errorf("want %d to %d s: %s", least, most, r.body)
			}
		}
		wantSeconds("claims/*", 0, 0, `{"unknown":"empty"}`)
		c.postItems(append(numberedItems("claims/p", 50), &boardpb.Item{Key: "claims/z", After: []string{"claims/p*"}})...)
		time.Sleep(10 * time.Second)
		wantSeconds("claims/*", 0, 0, `{"left":51,"unknown":"no_progress"}`)
		for i := range 20 {
			c.attempt(fmt.Sprint("claims/p", i), "complete", `{}`)
			time.Sleep(time.Second)
		}
		wantSeconds("claims/*", 31, 33, `{"left":31,"unknown":null,"rule":null,"open":null}`)
		c.call(200, "GET /forecast?pattern=claims/z&pattern=claims/p*", "").want(`{"queues":[{"unknown":"blocked"},{"left":30,"unknown":null}]}`)

		c.setRule(&boardpb.QueueSet{Pattern: "claims/p3*", Rate: &boardpb.Rate{Count: 1, PerMs: 3_600_000}, Open: new(true)})
		wantSeconds("claims/*", 9*3600, 9*3600, `{"rule":"claims/p3*","open":true}`)
		wantSeconds("claims/*9", 15, 35, `{"left":3,"rule":null}`)
		c.setRule(&boardpb.QueueSet{Pattern: "claims/p4*", Paused: new(true)})
		wantSeconds("claims/*", 0, 0, `{"unknown":"paused","rule":"claims/p4*"}`)

		c.attempt("claims/p30", "complete", `{}`)
		time.Sleep(61 * time.Second)
		wantSeconds("claims/p2*", 0, 0, `{"unknown":"no_progress"}`)
		wantSeconds("claims/p3*", 9*3600-62, 9*3600-60, `{"rule":"claims/p3*"}`)
		c.call(400, "GET /forecast?"+strings.Repeat("pattern=claims/*&", 33), "")
	})
}

func TestAQueueThatStandsStillHasNoTimeLeft(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const moves, still = `{"unknown":null}`, `{"unknown":"no_progress","time_left_ms":null}`
		want := func(queue, forecast string) {
			t.Helper()
			c.call(200, "GET /forecast?pattern=claims/"+queue+"*", "").want(`{"queues":[` + forecast + `]}`)
		}
		claim := func(queue string) string {
			return c.call(200, "POST /claims", `{"next":"claims/`+queue+`*","ttl_ms":1800000}`).leaseRoute("complete")
		}
		var wave []string
		c.postItems(numberedItems("claims/slow", 13)...)
		for range 12 {
			wave = append(wave, claim("slow"))
		}
		time.Sleep(70 * time.Second)
		for _, complete := range wave {
			c.call(200, complete, `{}`)
		}
		for _, queue := range []string{"deserted", "hung", "delayed"} {
			c.postItems(numberedItems("claims/"+queue, 2)...)
			c.call(200, claim(queue), `{}`)
			want(queue, moves)
		}
		claim("slow")
		claim("hung")
		c.attempt("claims/delayed1", "fail", `{"retry_after_ms":40000}`)
		time.Sleep(15 * time.Second)
		want("deserted", still)
		want("hung", still)
		want("delayed", moves)
		want("slow", moves)
		claim("deserted")
		want("deserted", moves)
		time.Sleep(200 * time.Second)
		want("slow", still)
	})
}

func TestRunsGroupNestedKeysWithinThePattern(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		// A dash sorts before the slash, and a zero right after it.
		for _, key := range []string{"a", "a-b/x", "a/x", "a/y/deep", "a0", "a0/y", "flat"} {
			c.postItems(&boardpb.Item{Key: "claims/" + key})
		}
		board := c.Dial("worker").Board("default")
		loop, err := board.OpenLoop(t.Context(), client.LoopOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for _, key := range []string{"claims/a", "claims/a/x", "claims/a/y/deep"} {
			_, grant, err := loop.Claim(t.Context(), key, client.ClaimOptions{})
			if err != nil {
				t.Fatal(err)
			}
			report := &boardpb.AttemptReport{Key: key, Generation: grant.Generation, Counts: []*boardpb.Count{{Name: "tokens", Value: 7}}}
			if _, err := board.Report(t.Context(), report); err != nil {
				t.Fatal(err)
			}
		}
		first := c.call(200, "GET /runs?limit=2", "").want(`{"runs":[{"counts":{"pattern":"claims/a-b/**","ready":1}},
			{"counts":{"pattern":"claims/a/**","ready":0,"held":2},"sums":{"tokens":14}}]}`)
		c.call(200, "GET /runs?limit=1&after="+first.text("next"), "").want(`{"runs":[{"counts":{"pattern":"claims/a0/**","ready":1}}],"next":null}`)
		c.call(200, "GET /runs?pattern=claims/*/y/*", "").want(`{"runs":[{"counts":{"pattern":"claims/a/y/*","held":1},"sums":{"tokens":7}}]}`)
		c.call(200, "GET /runs?pattern=claims/*", "").want(`{"runs":[]}`)
		c.call(400, "GET /runs?pattern=claims//", "")
	})
}
