package transport_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/encoding/prototext"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// teammate is an orchestrator with a token and a loop.
type teammate struct {
	*client.Board
	t    *testing.T
	loop *client.Loop
}

func (g *guarded) teammate(name string, keys ...string) teammate {
	_, token := g.token(&boardpb.Credential{Principal: name, Roles: []boardpb.Role{boardpb.Role_ROLE_ORCHESTRATOR}, Keys: keys}, 0)
	b := g.client(client.Config{Token: token}).Board("default")
	loop, err := b.OpenLoop(g.t.Context(), client.LoopOptions{})
	if err != nil {
		g.t.Fatal(err)
	}
	return teammate{b, g.t, loop}
}

func (m teammate) try(text string) (*boardpb.Result, error) {
	c := &boardpb.Command{}
	if err := prototext.Unmarshal([]byte(text), c); err != nil {
		m.t.Fatal(err)
	}
	return m.loop.Do(m.t.Context(), c)
}

func (m teammate) do(commands ...string) {
	m.t.Helper()
	for _, text := range commands {
		if r, err := m.try(text); r.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
			m.t.Fatalf("%s: %v, %v", text, r, err)
		}
	}
}

func (m teammate) find(q *wirepb.FindQuery) (found *wirepb.FindAnswer, hits []string) {
	m.t.Helper()
	found, _, err := m.Find(m.t.Context(), q, client.ReadOptions{})
	if err != nil {
		m.t.Fatal(err)
	}
	for _, hit := range found.Hits {
		hits = append(hits, strings.TrimSpace(hit.Kind+" "+hit.Ref+" "+jsonform.HitWord(hit)))
	}
	return found, hits
}

func TestASearchRanksEveryKindOfRecordWithinTheScope(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx, now := guardedCluster(t), t.Context(), client.ReadOptions{}
		ann, bob := g.teammate("ann"), g.teammate("bob", "findings/*")
		ann.do(`trigger_add {name: "verify" on: "findings/*" post: "claims/verify"}`,
			`append {key: "findings/a" value: '"deadlock"'}`, `invalidate {ref: "findings/a@1"}`,
			`append {key: "findings/a" value: '{"text":"two\\ndeadlocks"}' cites: "findings/a@1"}`, `append {key: "findings/a" value: '"other"'}`)
		before, _ := bob.find(&wirepb.FindQuery{Text: "deadlock"})
		ann.do(`set {key: "plan" value: '"old deadlock"'}`, `set {key: "plan" value: '"new deadlock"' overwrite: true}`,
			`set {key: "plan/gone" value: '"deadlock"'}`, `delete {key: "plan/gone"}`,
			`enqueue {items {key: "claims/a" value: '"find the deadlock"'} items {key: "claims/b" value: "1"} items {key: "claims/c" value: "1"}}`,
			`claim {keys: ["claims/a", "claims/b", "claims/c"]}`, `complete {key: "claims/a" generation: 1 result: '"deadlock"'}`,
			`complete {key: "claims/b" generation: 1 result: '"no deadlock"' results_key: "results/ann/all"}`,
			`complete {key: "claims/c" generation: 1 result: "2" results_key: "results/ann/all"}`, `reopen {key: "claims/a"}`,
			`post {no_parent: true content: "a deadlock"}`, `file_create {path: "/shared_memory/notes.md" text: "the deadlock"}`)

		found, hits := ann.find(&wirepb.FindQuery{Text: "deadlock"})
		want := []string{"entry findings/a@2 rests on invalidated", "entry plan@2", "file file:f-1@1", "input claims/a@1", "message msg:1",
			"result results/ann/all@1", "result claims/a@2 superseded", "entry findings/a@1 invalidated"}
		if len(hits) != 8 || !slices.Equal(append(slices.Sorted(slices.Values(hits[:6])), hits[6:]...), want) || found.Total != 8 || found.LeftOut != nil {
			t.Fatalf("got %q of %d, without %q", hits, found.Total, found.LeftOut)
		}
		if _, page := ann.find(&wirepb.FindQuery{Text: "deadlock", Limit: 2, Offset: 3}); !slices.Equal(page, hits[3:5]) {
			t.Errorf("a page of %q is %q", hits, page)
		}
		if _, inputs := ann.find(&wirepb.FindQuery{Text: "deadlock", Pattern: "claims/verify/*"}); len(inputs) != 2 {
			t.Errorf("without their causes, the triggered inputs are %q", inputs)
		}
		if after, _ := bob.find(&wirepb.FindQuery{Text: "deadlock"}); after.String() != before.String() || after.Total != 2 || len(after.LeftOut) != 1 {
			t.Errorf("what bob cannot read has changed his answer from %v to %v", before, after)
		}
		for q, want := range map[*wirepb.FindQuery]error{{Text: "x", Pattern: "plan"}: client.ErrForbidden,
			{Text: strings.Repeat("x", 4097)}: client.ErrBadRequest, {Text: strings.Repeat("x", 4096)}: nil, {Limit: 1001}: client.ErrBadRequest, {}: nil} {
			if _, _, err := bob.Find(ctx, q, now); !errors.Is(err, want) {
				t.Errorf("%.40v: got %v, want %v", q, err, want)
			}
		}

		g.teammate("cat").find(&wirepb.FindQuery{Text: "deadlock"})
		time.Sleep(2 * time.Second)
		for ref, want := range map[string]int{"findings/a@2": 2, "findings/a@3": 0, "msg:1": 1, "file:f-1": 1} {
			if got, _, err := ann.WhoRead(ctx, ref, now); err != nil || len(got.Readers) != want {
				t.Errorf("%s was read by %v, %v", ref, got, err)
			}
		}
		old, _, err := ann.Search(ctx, &wirepb.SearchQuery{Pattern: "findings/*", Text: "deadlocks", Previews: true}, now)
		if err != nil || old.Rows[0].Version != 3 || old.Rows[0].Value.Ref != "findings/a@2" {
			t.Errorf("the preview is not the match: %v, %v", old, err)
		}
	})
}

func TestAViewAboutSomethingHasThePinsAndThenTheBestMatches(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ann := guardedCluster(t).teammate("ann")
		ann.do(`trigger_add {name: "verify" on: "findings/*" post: "claims/verify"}`, `set {key: "plan" value: '"ship"'}`,
			`append {key: "findings/a" value: '"pool deadlock"'}`, `append {key: "findings/a" value: '"deadlock"'}`, `invalidate {ref: "findings/a@2"}`)
		for range 20 {
			ann.do(`append {key: "findings/b" value: '"the pool is fine"'}`, `append {key: "facts/c" value: '"unrelated"'}`)
		}
		v, _, err := ann.View(t.Context(), &wirepb.ViewQuery{About: "pool deadlocks", Pinned: []string{"plan"}, Mine: true, LimitTokens: 128}, client.ReadOptions{})
		if err != nil || !slices.Equal(v.Shown[:3], []string{"plan@1", "findings/a@1", "findings/b@20"}) || len(v.Shown)+int(v.NotShown) != 22 ||
			v.Tokens > 128 || v.Text[v.AdviceFrom:v.AdviceTo] != "see raftboard search TEXT" {
			t.Errorf("%v, %v", v, err)
		}
	})
}

// waysToSee tries every way in which a key scope lets somebody see the input of an item.
func (m teammate) waysToSee(key string) map[string]string {
	ctx, now, ways := m.t.Context(), client.ReadOptions{}, map[string]string{}
	const items = "claims/*"
	ways["get"] = fmt.Sprint(m.Get(ctx, key, now))
	ways["get at a rev"] = fmt.Sprint(m.Get(ctx, key, client.ReadOptions{AtRev: m.Rev()}))
	ways["history"] = fmt.Sprint(m.History(ctx, key, 0, 0, now))
	ways["dump"] = fmt.Sprint(m.Dump(ctx, items, 0, "", now))
	ways["diff"] = fmt.Sprint(m.Diff(ctx, &wirepb.DiffQuery{Pattern: key}, now))
	ways["content"] = fmt.Sprint(m.Content(ctx, &wirepb.ContentQuery{Key: key + "@1"}, now))
	ways["view"] = fmt.Sprint(m.View(ctx, &wirepb.ViewQuery{Subscribe: []string{items}}, now))
	ways["about"] = fmt.Sprint(m.View(ctx, &wirepb.ViewQuery{Subscribe: []string{items}, About: "verify"}, now))
	ways["find"] = fmt.Sprint(m.Find(ctx, &wirepb.FindQuery{Pattern: items, Text: "verify"}, now))
	ways["preview"] = fmt.Sprint(m.Search(ctx, &wirepb.SearchQuery{Pattern: items, Previews: true}, now))
	ways["guard"] = fmt.Sprint(m.try(`txn {guards {absent: "` + key + `"} ops {set {key: "claims/x" value: "1"}}}`))
	ways["post"] = fmt.Sprint(m.try(`enqueue {items {key: "` + key + `" value: "1"}}`))
	for name, opts := range map[string]client.WatchOptions{"watch": {FromRev: 1}, "snapshot": {Snapshot: true}} {
		opts.Patterns, opts.IncludeValues, opts.NoFollow = []string{items}, true, true
		w, err := m.Watch(ctx, opts)
		for err == nil {
			var message any
			message, err = w.Next(ctx)
			ways[name] += fmt.Sprint(message)
		}
	}
	return ways
}

func TestATriggerIsNoWayAroundAKeyScope(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx, now := guardedCluster(t), t.Context(), client.ReadOptions{}
		lead, inside, outside := g.teammate("lead"), g.teammate("ann", "claims/*", "findings/*"), g.teammate("bob", "claims/*")
		lead.do(`trigger_add {name: "verify" on: "findings/*" post: "claims/v-"}`)
		for _, text := range []string{`trigger_add {name: "x" on: "findings/*" post: "claims/x-"}`, `trigger_add {name: "x" on: "claims/*" post: "claims/x/"}`,
			`trigger_add {name: "x" on: "*" post: "claims/x-" event: TRIGGER_EVENT_QUESTION}`, `trigger_remove {name: "verify"}`} {
			if _, err := outside.try(text); !errors.Is(err, client.ErrForbidden) {
				t.Errorf("%s: %v", text, err)
			}
		}
		for _, m := range []teammate{inside, outside} {
			time.AfterFunc(time.Second, func() { lead.do(`append {key: "findings/a" value: '"hunter2"' source: "hunter2"}`) })
			lease, grant, err := m.loop.ClaimNext(ctx, "claims/*", client.ClaimOptions{Wait: time.Minute})
			if lease == nil {
				t.Fatal(grant, err)
			}
			ways := m.waysToSee(lease.Key())
			ways["waiting claim"], ways["claim"] = grant.String(), fmt.Sprint(m.try(`claim {key: "`+lease.Key()+`"}`))
			for range 101 { // the input leaves the history
				m.do(`set {key: "` + lease.Key() + `" value: "1" overwrite: true generation: 1}`)
			}
			m.do(`complete {key: "` + lease.Key() + `" generation: 1 result: "1"}`)
			ways["spared"] = fmt.Sprint(m.History(ctx, lease.Key(), 0, 2, now))
			for item, err := range m.PartialResults(ctx, "claims/*", now) {
				if err != nil {
					t.Fatal(err)
				}
				ways["results"] += item.String()
			}
			for way, shown := range ways {
				if strings.Contains(shown, "hunter2") != (m == inside) || strings.Contains(shown, "withheld") == (m == inside) {
					t.Errorf("within the scope: %v, and %s shows %s", m == inside, way, shown)
				}
			}
			found, _ := m.find(&wirepb.FindQuery{Text: "hunter2", Pattern: "claims/*"})
			matched, _, _ := m.Search(ctx, &wirepb.SearchQuery{Text: "hunter2", Pattern: "claims/*"}, now)
			if (found.Total > 0) != (m == inside) || (len(matched.Rows) > 0) != (m == inside) {
				t.Errorf("within the scope: %v, and the value matches %v and %v", m == inside, found, matched)
			}
			if result, _, _ := lead.Get(ctx, lease.Key(), now); len(result.Entry.Cites) != 1 {
				t.Errorf("the result does not cite its cause: %v", result)
			}
		}
		time.Sleep(2 * time.Second)
		if got, _, err := lead.WhoRead(ctx, "findings/a", now); err != nil || len(got.Readers) != 1 || got.Readers[0].Reader.Principal != "ann" {
			t.Errorf("only ann was shown the finding: %v, %v", got, err)
		}
	})
}

func TestACircleOfGoWorkersEndsAlsoThroughItemsThatTheyPost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ann, runs := guardedCluster(t).teammate("ann"), 0
		ann.do(`trigger_add {name: "plan" on: "findings/*" post: "claims/plan-" max_depth: 3}`, `append {key: "findings/a" value: "1"}`)
		err := ann.Work(t.Context(), client.WorkOptions{Pattern: "claims/*", UntilEmpty: true}, func(ctx context.Context, item *client.Lease) (_ client.Done, err error) {
			switch runs++; {
			case runs > 10:
			case strings.HasPrefix(item.Key(), "claims/plan-"):
				_, err = ann.PostAll(ctx, []*boardpb.Item{{Key: fmt.Sprint("claims/step-", runs), Value: []byte("1")}}, client.PostAllOptions{})
			default:
				_, err = ann.Append(ctx, "findings/a", []byte("1"), client.AppendOptions{})
			}
			return client.Done{}, err
		})
		if runs != 6 || !strings.Contains(fmt.Sprint(err), "1 parked") {
			t.Errorf("%d runs: %v", runs, err)
		}
	})
}

func TestCopiesOfWrongOrReplacedTextComeLastAndStayOutOfViews(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ann := guardedCluster(t).teammate("ann", "claims/*", "findings/*", "plan")
		ann.do(`trigger_add {name: "a" on: "plan" post: "claims/a-"}`, `trigger_add {name: "b" on: "findings/*" post: "claims/b-" event: TRIGGER_EVENT_INVALIDATED}`,
			`set {key: "plan" value: '"pool pool"'}`, `set {key: "plan" value: "2" overwrite: true}`,
			`append {key: "findings/a" value: '"pool pool"'}`, `invalidate {ref: "findings/a@1" reason: "no"}`,
			`append {key: "findings/b" value: '"pool`+strings.Repeat(" x", 99)+`"'}`)
		if _, hits := ann.find(&wirepb.FindQuery{Text: "pool"}); len(hits) != 4 || hits[0] != "entry findings/b@1" || !slices.Contains(hits, "input claims/a-4@1 superseded") {
			t.Errorf("got %q", hits)
		}
		if v, _, err := ann.View(t.Context(), &wirepb.ViewQuery{About: "pool", Mine: true}, client.ReadOptions{}); !slices.Equal(v.GetShown(), []string{"findings/b@1"}) {
			t.Errorf("%v, %v", v, err)
		}
		if _, err := ann.try(`invalidate {ref: "facts/a@1"}`); !errors.Is(err, client.ErrForbidden) {
			t.Errorf("outside the scope: %v", err)
		}
	})
}

func TestANodeSearchesItsIndexAndShowsItInTheMetrics(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := guardedCluster(t)
		ann := g.teammate("ann")
		ann.do(`append {key: "findings/db" value: '"the pool deadlocks"'}`)
		_, hits := ann.find(&wirepb.FindQuery{Text: "deadlock"})
		var searches, bytes float64
		for i := range g.Members {
			now := samples(g.Cluster, i)
			searches, bytes = searches+now[`searches_total{way="index"}`], bytes+now["search_index_bytes"]
		}
		if len(hits) != 1 || searches != 1 || bytes == 0 {
			t.Errorf("%v, from %v searches of an index of %v bytes", hits, searches, bytes)
		}
	})
}
