package httpapi_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"raftboard/transport/clustertest"
)

func TestAnErasureShowsWhatGoesAndThenRemovesIt(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /append/facts/a", `"first"`)
		c.call(200, "POST /append/facts/a", `"a secret"`)
		c.call(200, "POST /append/facts/b?cite=facts/a@2", `"derived"`)
		c.call(200, "POST /erase", `{"targets":"facts/a@2","dry_run":true,"wait_ms":0}`).
			want(`{"dry_run":true,"records":1,"matches":["facts/a@2"],"citing":["facts/b@1"],"scrub_point":null,"scrub":null}`)
		c.call(404, "POST /erase", `{"targets":["facts/a@2","facts/typo"]}`).want(`{"code":"not_found","erased":null}`)
		c.call(404, "POST /erase", `{"targets":["facts/a@2","facts/typo"]}`, "Idempotency-Key: typo").want(`{"code":"not_found","erased":null}`)
		c.call(400, "POST /erase", `{"targets":["facts/a@2"],"wait_ms":600001}`).want(`{"field":"wait_ms"}`)
		c.call(400, "POST /erase", `{"targets":[]}`).want(`{"field":"targets"}`)
		if !strings.Contains(c.call(200, "GET /history/facts/a", "").body, "a secret") {
			t.Fatal("a dry run or a refused erasure has removed the version")
		}

		erased := c.call(200, "POST /erase", `{"targets":["facts/a@2"],"wait_ms":120000}`).
			want(`{"dry_run":false,"records":1,"citing":["facts/b@1"],"replayed":null,"scrub":{"pending":[],"older_backups":[]}}`)
		if history := c.call(200, "GET /history/facts/a", "").body; strings.Contains(history, "a secret") || !strings.Contains(history, "first") {
			t.Errorf("the history is %s", history)
		}
		c.call(200, "GET /v1/cluster/scrub?scrub_point="+erased.text("scrub_point"), "").want(`{"pending":[]}`)
		c.call(400, "GET /v1/cluster/scrub?scrub_point=0", "").want(`{"field":"scrub_point"}`)
		c.call(200, "POST /v1/cluster/scrub", "").want(`{"pending":null}`)
		c.call(200, "POST /v1/cluster/scrub", `{"wait_ms":120000,"backups":true}`).want(`{"pending":[]}`)
	})
}

func TestARepeatedErasureGetsItsFirstCountsAtAnyNode(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		for from := 0; from < 3000; from += 250 { // more than one command erases
			c.postNumbered(from, from+250)
		}
		c.call(200, "POST /append/facts/a", `"stays"`)
		c.call(200, "POST /append/facts/a", `"goes"`)
		c.call(200, "POST /memory", `{"command":"create","path":"/shared_memory/a.md","file_text":"goes"}`, "Raftboard-Agent: ann")
		c.call(200, "POST /phases", `{"phases":[{"id":"p"}]}`)
		message := "msg:" + c.call(200, "POST /inbox", `{"to":"bob","text":"goes"}`).text("message")
		for target, records := range map[string]int{"claims/**": 3000, "facts/a@2": 1, message: 1, "file:/shared_memory/a.md": 1, "phase:p": 1} {
			body, key := fmt.Sprintf(`{"targets":[%q],"backups":true}`, target), "Idempotency-Key: "+target
			first := c.call(200, "POST /erase", body, key).want(fmt.Sprintf(`{"records":%d,"replayed":null}`, records))
			c.at(1).call(200, "POST /erase", body, key).wantHeader("Idempotent-Replayed", "true").
				want(fmt.Sprintf(`{"records":%d,"bytes":%s,"scrub_point":%s,"replayed":true}`, records, first.text("bytes"), first.text("scrub_point")))
		}
		c.call(404, "POST /erase", `{"targets":["claims/**"]}`, "Idempotency-Key: another")

		c.post("later")
		c.call(200, "POST /erase", `{"targets":["claims/**"],"backups":true}`, "Idempotency-Key: claims/**").want(`{"records":3000}`)
		c.call(200, "GET /keys/claims/later", "")
	})
}

func TestAFailedWaitSaysWhatWasErasedAndNamesTheNode(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		down := c.Follower()
		leader, other := c.at(c.Leader()), c.at(c.Follower(down))
		c.post("a")
		c.Kill(down)
		pending := fmt.Sprintf(`{"pending":[{"node":%q,"why":"~down"}]}`, c.Member(down).Name)
		failed := leader.call(503, "POST /erase", `{"targets":"claims/a","wait_ms":90000}`).want(`{"code":"unavailable","field":"unscrubbed",
			"proposed":null,"next_step":"wait","message":"~node ` + c.Member(down).Name + `","erased":{"records":1,"matches":["claims/a"]},"scrub":` + pending + `}`)
		again := regexp.MustCompile(`GET /v1/\S+`).FindString(failed.text("hint"))
		other.call(503, again, "").want(`{"field":"unscrubbed","erased":null,"scrub":` + pending + `}`)
		other.call(200, "GET /v1/cluster/scrub?scrub_point="+failed.text("erased.scrub_point"), "").want(pending)
		other.call(503, "POST /v1/cluster/scrub", `{"wait_ms":0}`).want(`{"field":"unscrubbed","proposed":null}`)

		c.Restart(down)
		other.call(200, again, "").want(`{"pending":[]}`)
	})
}

func TestANodeThatStopsDuringAWaitSaysWhatWasErased(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		down := c.Follower()
		asked := c.Follower(down)
		c.post("a")
		c.Kill(down)
		stopped := make(chan error)
		time.AfterFunc(time.Minute, func() { stopped <- c.Stop(asked) })
		c.at(asked).call(503, "POST /erase", `{"targets":"claims/a","wait_ms":600000}`).
			want(`{"code":"unavailable","proposed":null,"hint":"~scrub_point=","erased":{"records":1},"scrub":null}`)
		must(t, <-stopped)
	})
}

func TestOnlyAnOperatorErasesAndOnlyWithinItsToken(t *testing.T) {
	t.Parallel()
	runWithTLS(t, certify(t), func(t *testing.T, n *securedNode) {
		login := func(name, scope string) *session {
			return n.stranger.with("Authorization: Bearer " + n.operator.call(200, "POST /v1/tokens", `{"principal":"`+name+`",`+scope+`}`).text("token"))
		}
		boss, red := login("boss", `"roles":["worker","orchestrator","supervisor"]`), login("red", `"roles":["operator"],"keys":["claims/red/**"]`)
		boss.post("red/a", "red/b", "blue/a")
		boss.call(403, "POST /erase", `{"targets":"claims/red/a","dry_run":true}`)
		boss.call(403, "POST /erase", `{"targets":"claims/red/a"}`, "Idempotency-Key: k")
		boss.call(403, "POST /v1/cluster/scrub", "")
		red.call(403, "POST /erase", `{"targets":"claims/**"}`).want(`{"erased":null}`)
		red.call(403, "POST /v1/cluster/scrub", `{"backups":true}`)
		red.call(200, "POST /v1/cluster/scrub", `{"wait_ms":120000}`)
		login("one", `"roles":["operator"],"boards":["default"]`).call(200, "POST /v1/cluster/scrub", `{"wait_ms":120000}`)
		n.operator.call(200, "POST /erase", `{"targets":"claims/red/a","dry_run":true}`).want(`{"limited":null}`)
		red.call(200, "POST /erase", `{"targets":"claims/red/a","wait_ms":120000}`).want(`{"records":1,"limited":true,"scrub":{"pending":[]}}`)
		red.call(403, "POST /erase", `{"targets":"claims/red/b","backups":true}`).want(`{"field":"backups","erased":null}`)
		boss.call(200, "GET /keys/claims/red/b", "")
		boss.call(200, "GET /keys/claims/blue/a", "")
	})
}

// Text that a model reads can steer it, and nothing undoes an erasure. MCP, /tools and the Go client's tools share this code.
func TestNoToolCanErase(t *testing.T) {
	t.Parallel()
	erases := regexp.MustCompile(`\.(Command_)?(Erase|Scrub)\b`)
	for _, pattern := range []string{"../toolset/*.go", "../mcp/*.go", "../../client/tool*.go", "../../client/filetools.go", "tools.go"} {
		files, err := filepath.Glob(pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("%s matches no file: %v", pattern, err)
		}
		for _, file := range files {
			source, err := os.ReadFile(file)
			must(t, err)
			if use := erases.Find(source); use != nil && !strings.HasSuffix(file, "_test.go") {
				t.Errorf("%s uses %s", file, use)
			}
		}
	}
	run(t, func(t *testing.T, c *session) {
		if offer := regexp.MustCompile(`(?i).{0,40}(\b|_)(erase|scrub)\b`).FindString(c.call(200, "GET /tools?toolsets=all", "").body); offer != "" {
			t.Errorf("the tools offer %s", offer)
		}
		c.post("a")
		c.call(400, "POST /tools/bb_erase", `{"targets":["claims/a"]}`)
		c.call(400, "POST /tools/bb_steer", `{"action":"erase","keys":["claims/a"]}`)
		c.call(200, "GET /keys/claims/a", "")
	})
}
