package httpapi_test

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"raftboard/fsm/state"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

const (
	groupScope   = `{"pattern":"jobs/*/**","scope":["findings/{group}/**"]}`
	groupSchema  = `{"settings_version":0,"namespaces":[{"pattern":"jobs/**","mode":"leased"},{"pattern":"findings/**","mode":"append"},{"pattern":"other/**","mode":"shared"}]}`
	acmeAndOther = `{"items":[{"key":"jobs/acme/1","value":"study owls"},{"key":"jobs/acme-2/1","value":"study owls in secret"}]}`
)

// startJob claims an item, and returns the claim and a session with the job's token.
func startJob(worker, anybody *session, key string) (*reply, *session) {
	held := worker.call(200, "POST /claims", fmt.Sprintf(`{"key":%q,"ttl_ms":60000}`, key))
	return held, anybody.with("Authorization: Bearer " + worker.call(200, held.leaseRoute("credential"), groupScope).text("token"))
}

func postForTwoGroups(admin *session) {
	admin.call(200, "PUT /settings", groupSchema)
	admin.call(200, "POST /items", acmeAndOther)
	admin.call(200, "POST /append/findings/acme/a", `"owls hunt at night"`)
	admin.call(200, "POST /append/findings/acme-2/a", `"owls in secret"`)
}

func TestAJobsTokenConfinesItOnEveryNodeWithoutAuth(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		postForTwoGroups(c)
		worker := c.with("Raftboard-As: w1")
		held, job := startJob(worker, c, "jobs/acme/1")
		foreign, otherJob := startJob(worker, c, "jobs/acme-2/1")
		// A request whose answer was lost can be sent again, and leaves the first token valid.
		for range 2 {
			worker.call(200, held.leaseRoute("credential"), groupScope, "Idempotency-Key: again").want(`{"keys":["jobs/acme/**","findings/acme/**"]}`)
		}
		for node := range 3 {
			job.at(node).call(200, "POST /append/findings/acme/b", "1")
			job.at(node).call(200, "GET /find?text=owls+secret", "").want(`{"total":2}`)
			job.at(node).call(403, "GET /keys/findings/acme-2/a", "").want(`{"field":"scope"}`)
			job.at(node).call(403, foreign.leaseRoute("steps"), `{"steps":[{"name":"a","value":1}]}`)
		}
		job.call(200, held.leaseRoute("steps"), `{"steps":[{"name":"a","value":1}]}`, "Raftboard-As: w1:worker,operator")
		job.call(200, held.leaseRoute("add"), `{"counts":{"usd":1}}`)
		job.call(200, held.leaseRoute("report"), `{"progress":"half"}`)
		post := func() string {
			return job.call(200, "POST /items", `{"to":"jobs/acme/parts","value":1}`, "Idempotency-Key: part").text("key")
		}
		if first, again := post(), post(); first != again {
			t.Errorf("a repeated post has the keys %s and %s", first, again)
		}
		job.call(403, "GET /keys/findings/acme/a", "", "Raftboard-As: w2")
		job.call(403, held.leaseRoute("credential"), groupScope)
		job.call(403, "POST /claims", `{"next":"jobs/acme/**"}`)
		for _, read := range []string{"GET /v1/boards", "GET /v1/cluster", "GET /inbox", "GET /locks", "GET /v1/boards/other/keys"} {
			job.call(403, read, "")
		}
		for _, caller := range []*session{worker, job, otherJob} { // each has idempotency keys of its own
			key := map[*session]string{worker: "acme/c", job: "acme/d", otherJob: "acme-2/c"}[caller]
			caller.call(200, "POST /append/findings/"+key, "1", "Idempotency-Key: same").want(`{"replayed":null}`)
		}

		c.Kill(c.Leader())
		c.node = c.Leader()
		worker, job = worker.at(c.node), job.at(c.node)
		stream := job.open("GET /events?pattern=findings/acme/**", "", acceptStream)
		defer func() { _ = stream.Body.Close() }()
		worker.call(200, held.leaseRoute("release"), `{}`)
		if rest, _ := io.ReadAll(stream.Body); stream.StatusCode != 200 || !strings.Contains(string(rest), "has ended with its lease") {
			t.Errorf("the stream has the status %d, and ends with %s", stream.StatusCode, rest)
		}
		_, next := startJob(worker, c, "jobs/acme/1")
		job.call(401, "GET /keys/findings/acme/a", "").want(`{"field":"lease"}`)
		next.call(200, "POST /append/findings/acme/d", "1", "Idempotency-Key: same").want(`{"replayed":true}`)
		time.Sleep(2 * time.Minute)
		next.call(401, "POST /append/findings/acme/d", "1")
	})
}

func TestAJobStaysWithinItsWorkersCredential(t *testing.T) {
	t.Parallel()
	runSecured(t, func(_ *testing.T, n *securedNode) {
		postForTwoGroups(n.operator)
		made := n.operator.call(200, "POST /v1/tokens", `{"principal":"w1","roles":["operator"],"keys":["jobs/**","findings/**"]}`)
		worker := n.stranger.with("Authorization: Bearer " + made.text("token"))
		worker.call(200, "POST /scope/check", groupScope).want(`{"outcome":"ok"}`)
		worker.call(403, "POST /scope/check", `{"pattern":"jobs/*/**","scope":["other/{group}"]}`)
		if refused := worker.call(400, "POST /scope/check", `{"pattern":"jobs/**"}`); !strings.Contains(refused.body, "findings/{group}/**") {
			t.Errorf("no example in %s", refused.body)
		}
		held, job := startJob(worker, n.stranger, "jobs/acme/1")
		worker.call(403, held.leaseRoute("credential"), `{"pattern":"jobs/*/**","scope":["other/{group}"]}`)
		job.call(200, "POST /append/findings/acme/b", "1")
		job.call(200, "GET /v1/whoami", "").want(`{"principal":"w1","boards":["default"],"keys":["jobs/acme/**","findings/acme/**"]}`)
		job.call(403, "DELETE /keys/findings/acme/b?if_version=1", "") // its worker, an operator, could
		for range state.MaxLeaseScopes - 1 {
			worker.call(200, held.leaseRoute("credential"), groupScope)
		}
		worker.call(413, held.leaseRoute("credential"), groupScope)
		n.operator.call(200, "DELETE /v1/tokens/"+made.text("id"), "")
		job.call(401, "GET /keys/findings/acme/a", "")
	})
}

func TestAScopeIsRefusedAtAHeldLevel(t *testing.T) {
	t.Parallel()
	hold := func(_ int, cfg *transport.Config) { cfg.MaxFeatureLevel = state.Level6 }
	runCluster(t, clustertest.Options{Nodes: 1, Configure: hold}, func(_ *testing.T, c *session) {
		c.call(0, "POST /scope/check", groupScope).want(`{"code":"not_active"}`)
	})
}

func TestAJobsToolsWorkWithinItsScope(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		postForTwoGroups(c)
		worker := c.with("Raftboard-As: w1")
		held, job := startJob(worker, c, "jobs/acme/1")
		job = job.with("Raftboard-Agent: scout")
		var items []string
		for i := range 300 {
			items = append(items, fmt.Sprintf(`{"key":"jobs/acme/many/%d","text":"x"}`, i))
		}
		manyItems := strings.Join(items, ",")
		unusable := regexp.MustCompile(`bb_(send|inbox|lock|claim\b|finish)|mem_|phase_|"trace"|pause|acme-2|other/|secret`)
		for _, read := range []string{"GET /tools?toolsets=all", "GET /prompt", "GET /prompt?face=cli", "GET /schema", "GET /keys"} {
			if found := unusable.FindString(job.call(200, read, "").body); found != "" {
				t.Errorf("%s has %s", read, found)
			}
		}
		for _, call := range [][3]string{
			{"bb_search", `{"query":"owls"}`, "findings/acme/a"},
			{"bb_search", `{"query":"owls","in":"findings"}`, "findings/acme/a"},
			{"bb_list", `{}`, "(?s)findings/acme/a.*jobs/acme/1"},
			{"bb_list", `{"prefix":"findings"}`, "findings/acme/a"},
			{"bb_view", `{}`, "owls hunt at night"},
			{"bb_view", `{"about":"night"}`, "owls hunt at night"},
			{"bb_read", `{"key":"jobs/acme/1"}`, "study owls"},
			{"bb_append", `{"key":"findings/acme/b","content":"so mice hide","summary":"mice","cites":["findings/acme/a@1"],"for_claim":"jobs/acme/1"}`, "partial work"},
			{"bb_post", `{"to":"jobs/acme/parts","items":[{"text":"count mice"}]}`, "jobs/acme/parts/"},
			{"bb_post", `{"items":[{"key":"jobs/acme/2","text":"count owls"}]}`, "posted 1 item"},
			{"bb_claims", `{}`, "^2 ready, 1 held"},
			{"bb_post", `{"items":[` + manyItems + `]}`, "posted 300 items"},
			{"bb_steer", `{"action":"cancel","keys":["jobs/acme/2"]}`, "cancelled"},
			{"bb_claims", `{"keys":["jobs/acme/2"],"wait":5}`, "cancelled"},
		} {
			if text := job.call(200, "POST /tools/"+call[0], call[1]).text("text"); !regexp.MustCompile(call[2]).MatchString(text) || strings.Contains(text, "acme-2") {
				t.Errorf("%s %s: %s", call[0], call[1], text)
			}
		}
		// It hears once that its source was wrong, and of nothing else.
		c.call(200, "POST /invalidate", `{"ref":"findings/acme/a@1","reason":"wrong"}`)
		c.call(200, "POST /tools/bb_send", `{"to":["w1"],"text":"hello"}`)
		for _, want := range []string{`\nNews: [^\n]*findings/acme/a@1[^\n]*$`, `^(?s)(?:[^N]|N[^e])*$`} {
			if text := job.call(200, "POST /tools/bb_list", `{}`).text("text"); !regexp.MustCompile(want).MatchString(text) || strings.Contains(text, "unread") {
				t.Errorf("want %s, got %s", want, text)
			}
		}
		// A refusal is the same whether the other key exists or not.
		refusal := func(key string) string {
			return strings.ReplaceAll(job.call(403, "POST /tools/bb_append", `{"key":"findings/acme/b","content":"x","summary":"s","cites":["`+key+`@1"]}`).text("text"), key, "")
		}
		if a, b := refusal("findings/acme-2/a"), refusal("findings/acme-2/none"); a != b || !strings.Contains(a, "findings/acme/**") {
			t.Errorf("%s\n%s", a, b)
		}
		worker.call(200, held.leaseRoute("complete"), `{}`)
		job.call(401, "POST /tools/bb_list", `{}`)
	})
}

func TestAJobIsWarnedOfAWrongSourceBeyondItsScopeWithoutItsName(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		postForTwoGroups(c)
		c.call(200, "POST /append/findings/shared/a?cite=findings/acme-2/a@1", "1")
		c.call(200, "POST /append/findings/acme/b?cite=findings/shared/a@1", "1")
		c.call(200, "POST /invalidate", `{"ref":"findings/acme-2/a@1","reason":"wrong"}`)
		_, job := startJob(c, c, "jobs/acme/1")
		for _, caller := range []*session{c, job} {
			text := caller.call(200, "POST /tools/bb_read", `{"key":"findings/acme/b"}`).body + caller.call(200, "GET /keys/findings/acme/b", "").body
			if strings.Contains(text, "acme-2") != (caller == c) || !strings.Contains(text, "rests_on") {
				t.Error(text)
			}
		}
	})
}

func TestAJobReadsNoLogThatItsWorkerSharedWithOtherGroups(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		postForTwoGroups(c)
		c.call(200, "POST /items", `{"items":[{"key":"jobs/acme/batched","value":1},{"key":"jobs/acme/alone","value":1}]}`)
		worker := c.with("Raftboard-As: w1")
		inLoop := "?loop=" + worker.call(200, "POST /loops", `{"ttl_ms":60000}`).text("loop")
		claim := func(loop, key string) *reply {
			return worker.call(200, "POST /claims"+loop, fmt.Sprintf(`{"key":%q,"ttl_ms":60000}`, key))
		}
		claim(inLoop, "jobs/acme-2/1")
		worker.call(200, claim(inLoop, "jobs/acme/batched").leaseRoute("report"), `{"log":"a secret of acme-2","progress":"more secrets"}`)
		worker.call(200, claim("", "jobs/acme/alone").leaseRoute("report"), `{"log":"only of acme"}`)
		held := claim(inLoop, "jobs/acme/1")
		worker.call(200, held.leaseRoute("report"), `{"log":"its own"}`)
		job := c.with("Authorization: Bearer " + worker.call(200, held.leaseRoute("credential"), groupScope).text("token"))

		for _, read := range []string{"GET /logs?key=", "GET /why/", "GET /claims?pattern="} {
			if text := job.call(200, read+"jobs/acme/batched", "").body; strings.Contains(text, "secret") {
				t.Errorf("%s: %s", read, text)
			}
		}
		for key, want := range map[string]string{"jobs/acme/batched": "log_withheld", "jobs/acme/alone": "only of acme", "jobs/acme/1": "its own"} {
			if text := job.call(200, "GET /logs?key="+key, "").body; !strings.Contains(text, want) {
				t.Errorf("the log of %s lacks %q: %s", key, want, text)
			}
		}
	})
}

func TestAJobThatPausesItsWorkerOnlyDelaysItsItem(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		postForTwoGroups(c)
		worker := c.with("Raftboard-As: w1")
		claims := "POST /claims?loop=" + worker.call(200, "POST /loops", `{"ttl_ms":600000,"process":{"host":"h","worker_id":"a","pattern":"jobs/*/**"}}`).text("loop")
		held := worker.call(200, claims, `{"next":"jobs/*/**"}`).want(`{"key":"jobs/acme/1"}`)
		job := c.with("Authorization: Bearer " + worker.call(200, held.leaseRoute("credential"), groupScope).text("token"))
		job.call(200, held.leaseRoute("release"), `{"pause_worker":"60"}`).want(`{"retry_after_ms":60000}`)
		worker.call(200, claims, `{"next":"jobs/*/**"}`).want(`{"key":"jobs/acme-2/1"}`)
		time.Sleep(time.Minute)
		worker.call(200, claims, `{"next":"jobs/*/**"}`).want(`{"key":"jobs/acme/1","attempts":1}`)
	})
}
