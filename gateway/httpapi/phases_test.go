package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
)

const twoPhases = `{"phases":[{"id":"research","name":"Research","expected_data":[{"key":"summary","type":"string"}]},
	{"id":"report","dependencies":["research"]}]}`

func TestAPhaseLockFollowsItsAgentAcrossNodes(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		ann, bob := c.with("Raftboard-Agent: ann"), c.with("Raftboard-Agent: bob")
		c.call(200, "POST /phases", twoPhases)
		c.call(400, "POST /phases/research/lock", "").want(`{"field":"loop"}`)
		bob.call(409, "POST /phases/report/lock", "").want(`{"outcome":"not_ready","missing":["research"]}`)
		ann.call(200, "POST /phases/research/lock", `{"ttl_ms":5000}`, "Idempotency-Key: lock").want(`{"generation":1,"ttl_ms":5000}`)
		ann.at(1).call(200, "POST /phases/research/lock", `{"ttl_ms":5000}`, "Idempotency-Key: lock").want(`{"generation":1,"replayed":true}`)
		bob.call(409, "POST /phases/research/lock", "").want(`{"outcome":"held","holder":"ann"}`)
		ann.at(2).call(200, "POST /phases/research/renew", `{"generation":1,"ttl_ms":3000}`)
		ann.at(1).call(200, "POST /phases/research/write", `{"patch":{"n":1.10},"version_read":0,"generation":1}`)
		ann.call(200, "GET /phases/research", "").want(`{"locked_by":"ann","data":{"n":1.10}}`)
		ann.call(409, "POST /phases/research/complete", `{"generation":1}`).want(`{"missing":["summary"]}`)

		time.Sleep(30 * time.Second) // no node renews the lock of a silent caller
		bob.call(200, "POST /phases/research/lock", "").want(`{"generation":2}`)
		ann.call(409, "POST /phases/research/write", `{"patch":{"n":2},"version_read":1,"generation":1}`).want(`{"code":"stale_lease"}`)
		bob.call(200, "POST /phases/research/write", `{"delete_keys":["n"],"version_read":1,"generation":2}`)
		bob.at(2).call(200, "POST /phases/research/unlock", `{"generation":2}`)
		bob.call(200, "GET /phases?data=true&after=report", "").want(`{"phases":[{"locked_by":null,"data":{"n":null}}]}`)
		c.call(200, "GET /phases?limit=1", "").want(`{"phases":[{"id":"report"}],"next":"report"}`)
		c.call(200, "GET /phase-audit?phase=research&limit=2", "").want(`{"records":[{"operation":"define"},{"agent":"ann"}]}`)
	})
}

func TestAPhaseLockOutlastsTheTTLOfItsLoop(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /phases", twoPhases)
		loop := c.call(200, "POST /loops", `{"ttl_ms":5000}`).text("loop")
		c.call(200, "POST /phases/research/lock?loop="+loop, `{"ttl_ms":60000}`)
		time.Sleep(40 * time.Second)
		c.call(200, "POST /phases/research/write?loop="+loop, `{"patch":{"a":1},"version_read":0,"generation":1}`)
	})
}

func TestAPhaseReadWaitsForItsCompletion(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		ann := c.with("Raftboard-Agent: ann")
		c.call(200, "POST /phases", twoPhases)
		ann.call(200, "POST /phases/research/write", `{"patch":{"summary":"s"},"version_read":0}`)
		c.call(400, "GET /phases/research?wait_ms=70000", "").want(`{"field":"wait_ms"}`)
		for _, ms := range []string{"100", "60000"} {
			c.call(200, "GET /phases/research?wait_ms="+ms, "").want(`{"outcome":"timeout","status":"in_progress"}`)
		}
		completed := make(chan struct{})
		time.AfterFunc(20*time.Second, func() {
			defer close(completed)
			ann.call(200, "POST /phases/research/complete", "")
		})
		c.call(200, "GET /phases/research?wait_ms=60000", "").want(`{"outcome":"ok","status":"completed","data":{"summary":"s"}}`)
		<-completed
	})
}

func TestOnlyStatedInputsMakeAPhaseFresh(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c = c.with("Raftboard-Agent: ann")
		c.call(200, "POST /executions", `{"id":"first"}`)
		c.call(200, "POST /phases", twoPhases)
		c.call(200, "POST /phases/research/write", `{"patch":{"summary":"old"},"version_read":0,"complete":true}`)
		c.call(200, "POST /phases/report/lock", "")
		c.call(200, "POST /phases/research/reopen", "")
		c.call(200, "POST /phases/research/write", `{"patch":{"summary":"new"},"version_read":1,"complete":true}`)
		c.call(200, "GET /phases/research", "").want(`{"version":2}`)
		c.call(200, "POST /phases/report/write", `{"patch":{"a":1},"version_read":0,"generation":1}`)
		c.call(200, "GET /phases/report", "").want(`{"stale_inputs":true,"inputs":[{"version":1}]}`)
		c.call(200, "POST /phases/report/complete", `{"generation":1,"inputs":[{"phase":"research","version":2}]}`)
		c.call(200, "GET /phases/report", "").want(`{"stale_inputs":null,"inputs":[{"version":2}]}`)

		c.call(200, "POST /executions", `{"id":"second","fresh_phases":true}`)
		c.call(200, "GET /executions", "").want(`{"executions":[{"execution":"first"},{"execution":"second","fresh_phases":true}]}`)
		c.call(200, "GET /phase-export", "").want(`{"execution_id":"second","phases":{"report":{"status":"pending"}}}`)
		c.call(200, "GET /phase-export?execution=first", "").want(`{"phases":{"report":{"data":{"a":1}}}}`)
	})
}

func TestAPhaseConflictIsEscalatedAndSettled(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /phases", twoPhases)
		c.call(400, "POST /phases/research/write", `{"patch":{"a":1}}`).want(`{"field":"version_read"}`)
		c.call(400, "POST /phases/research/write", `{"version_read":0,"replace":true}`)
		c.call(200, "POST /phases/research/write", `{"patch":{"a":1},"version_read":0}`)
		c.call(200, "GET /phases/research/detect?version_read=0&key=b", "").want(`{"conflict":false,"theirs":["a"]}`)
		c.call(409, "POST /phases/research/write", `{"patch":{"a":2},"version_read":0}`).want(`{"outcome":"conflict","overlap":["a"],"value":{"a":1}}`)
		c.call(200, "POST /phases/research/resolve", `{"strategy":"remote","version_read":0,"version_seen":1}`).want(`{"value":{"a":1}}`)
		id := c.call(200, "POST /phases/research/resolve", `{"strategy":"escalate","local":{"a":2},"version_read":0,"version_seen":1}`).text("field")
		c.call(200, "GET /phase-conflicts", "").want(`{"conflicts":[{"id":"` + id + `","local":{"a":2}}]}`)
		c.call(400, "POST /phase-conflicts/"+id+"/settle", "")
		c.call(200, "POST /phase-conflicts/"+id+"/settle", `{"data":{"a":3}}`)
		c.call(200, "GET /phase-conflicts?decided=true", "").want(`{"conflicts":[{"resolved_version":2}]}`)
	})
}

func TestALeaseHandleFencesAPhaseWrite(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /phases", twoPhases)
		handle := c.call(200, "POST /claims", `{"key":"claims/a"}`).text("lease")
		c.call(200, "POST /phases/research/write?lease="+handle, `{"patch":{"a":1},"version_read":0}`)
		c.call(200, "POST /claims/"+handle+"/release", "")
		c.call(409, "POST /phases/research/write?lease="+handle, `{"patch":{"a":2},"version_read":1}`)
	})
}

func TestALargePhaseExportIsRefusedAndCanBeReadInPages(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "PUT /settings", `{"settings_version":0,"max_value_bytes":1000000}`)
		b := c.Dial("ann").Board("default")
		for i := range 10 {
			id := fmt.Sprint("p", i)
			c.call(200, "POST /phases", `{"phases":[{"id":"`+id+`"}]}`)
			patch := []byte(`{"a":"` + strings.Repeat("x", 900_000) + `"}`)
			if _, err := b.WritePhase(t.Context(), &boardpb.PhaseWrite{Phase: id, Patch: patch, VersionRead: new(uint64)}); err != nil {
				t.Fatal(err)
			}
		}
		c.call(413, "GET /phase-export", "").want(`{"hint":"~/phases?data=true"}`)
		c.call(200, "GET /phases?data=true", "").want(`{"next":"~p"}`)
	})
}
