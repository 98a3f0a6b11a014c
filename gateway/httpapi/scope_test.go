package httpapi_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"raftboard/fsm/state"
	"raftboard/gateway/toolset"
	"raftboard/transport"
	"raftboard/transport/certs"
)

// The two boards of this test are the same within claims/red/**. What differs is marked by the parameter busy. The reads come from
// the route table and the catalog of tools, so a new one is asked too. It fails the test until it gets a real answer.
func TestALimitedTokenLearnsNothingOfOtherKeys(t *testing.T) {
	t.Parallel()
	for _, level := range []uint32{state.Level6, 0} {
		t.Run(fmt.Sprint("held at level ", level), func(t *testing.T) {
			t.Parallel()
			quiet, busy := answersToRed(t, level, false), answersToRed(t, level, true)
			for _, read := range slices.Sorted(maps.Keys(busy)) {
				if a, b := quiet[read], busy[read]; a != b {
					same := 0
					for same < min(len(a), len(b)) && a[same] == b[same] {
						same++
					}
					t.Errorf("%s\n quiet: %.200s\n busy:  %.200s", read, a[max(0, same-60):], b[max(0, same-60):])
				}
			}
			// Equal refusals would prove nothing, so red must see its own.
			own := map[string]string{"GET /logs?key=claims/red/alone": "red's own", "GET /logs?key=claims/red/pair-1": "red's pair",
				"GET /logs?key=claims/red/batched": `"log_withheld":true`, "GET /counts?": `"pattern":"claims/red/**"`, "GET /triggers?": "from-red",
				"GET /why/claims/red/needs?": "claims/blue/need", "GET /queues?": `"max_running":100`,
				postedReads["claim"][0]: `"field":"budget"`}
			for read, want := range own {
				if !strings.Contains(busy[read], want) {
					t.Errorf("%s lacks %s: %s", read, want, busy[read])
				}
			}
			for _, read := range []string{"GET /queues/groups/red?pattern=", "GET /queues/groups?pattern="} {
				if got := busy[read+"claims/%2A/%2A%2A"]; level == 0 && !strings.Contains(got, `"has_budget":true`) {
					t.Errorf("%s does not show red its own group: %s", read, got)
				}
			}
			if read := "GET /logs?key=claims/red/for-all"; strings.Contains(busy[read], "one job") != (level == 0) {
				t.Errorf("only level 7 knows that a worker for all keys has run an item alone, but %s: %s", read, busy[read])
			}
		})
	}
}

// constant: the items of red, and one that does not exist.
var redKeys = []string{"alone", "pair-1", "for-all", "batched", "copied", "linked", "needs", "after", "after-all", "fed", "parent", "needed", "ready",
	"capped", "done", "none"}

// sharedFigures is a constant: what all users of a board see, which is its revision, its clock and its room, and what is random.
var sharedFigures = regexp.MustCompile(`"(rev|news_rev|last_rev|to_rev|posted_before|applied|commit|digest_index|last_log|t_ms|\w+_t_ms|\w+_in_ms|` +
	`(max|board|largest_board|budget|disk|memory|used|state|log|disk_free)_bytes)":\d+|"bytes":\d{5,}|since=\d+|` +
	`"(incarnation|cursor|id|cluster_id|node_id|credential|lease|loop|idempotency_key|version|digest|location)":"[^"]*"|(loop|lease:|credential|board_view|at rev) [\w.~-]+|l-[0-9a-f]{16}`)

func answersToRed(t *testing.T, level uint32, busy bool) map[string]string {
	answers := map[string]string{}
	secure := func(cfg *transport.Config) certs.Paths {
		cfg.MaxFeatureLevel = level
		return certify(t)(cfg)
	}
	runWithTLS(t, secure, func(t *testing.T, n *securedNode) {
		sleepToNext(time.Minute)
		login := func(name, scope string) *session {
			return n.stranger.with("Authorization: Bearer " + n.operator.call(200, "POST /v1/tokens", `{"principal":"`+name+`",`+scope+`}`).text("token"))
		}
		red := login("red", `"roles":["worker","orchestrator","supervisor"],"keys":["claims/red/**"]`)
		boss := login("boss", `"roles":["worker","orchestrator"]`)
		if level == 0 {
			boss.call(200, "POST /queues", `{"pattern":"claims/*/**","each":true,"budget":"usd=90,eur=9","per_job":"usd=1,eur=0.1"}`)
		}
		if level == 0 && busy {
			boss.call(200, "POST /queues", `{"pattern":"claims/*/**","each":true,"group":"green","max_running":1}`)
		}
		sleepToNext(time.Second) // the busy board has had one more request
		fillForTwoTeams(boss, red, busy)
		held := red.call(200, "GET /claims?pattern=claims/red/mine", "")
		names := strings.NewReplacer("LEASE", held.text("claims.0.lease"), "LOOP", held.text("claims.0.loop"))
		reads := everyRouteRead(t)
		maps.Copy(reads, everyToolRead(t))
		for _, name := range slices.Sorted(maps.Keys(reads)) {
			isAnswered := false
			for _, read := range slices.Compact(slices.Sorted(slices.Values(reads[name]))) {
				line, body, _ := strings.Cut(names.Replace(read), "\n")
				sleepToNext(100 * time.Millisecond)
				answer := red.call(0, line, body, "Raftboard-Agent: red", acceptJSON)
				answers[read] = fmt.Sprint(answer.StatusCode, " ", sharedFigures.ReplaceAllString(answer.body, "…"))
				isAnswered = isAnswered || slices.Contains([]int{200, 403, 409}, answer.StatusCode)
			}
			if !isAnswered {
				t.Errorf("%s finds nothing or is malformed each time; add to sampleValues or to the board", name)
			}
		}
	})
	return answers
}

// sleepToNext gives both boards the same virtual time, although their elections and writes have taken different times.
func sleepToNext(step time.Duration) { time.Sleep(time.Until(time.Now().Truncate(step).Add(step))) }

func fillForTwoTeams(c, red *session, busy bool) {
	post := func(key, options string) {
		c.call(200, "POST /items", `{"key":"claims/`+key+`","value":"task"`+options+`}`)
	}
	claim := func(loop, key string) *reply {
		return c.call(200, "POST /claims"+loop, `{"key":"claims/`+key+`","ttl_ms":3600000}`)
	}
	worker := func(id, pattern string) string {
		return "?loop=" + c.call(200, "POST /loops", fmt.Sprintf(`{"ttl_ms":3600000,"process":{"host":%q,"worker_id":%[1]q,"pattern":%q}}`, id, pattern)).text("loop")
	}
	c.call(200, "POST /queues", `{"pattern":"claims/**","max_running":100,"rate":{"count":1000,"per_ms":3600000},"budget":"usd=100","per_job":"usd=1"}`)
	c.call(200, "POST /triggers", `{"name":"to-red","on":"claims/blue/feeds/*","event":"done","post":"claims/red/made-"}`)
	c.call(200, "POST /triggers", `{"name":"from-red","on":"claims/*/watched","event":"done","post":"claims/blue/made-"}`)
	c.call(200, "POST /triggers", `{"name":"stall","on":"claims/*/idle","event":"stalled","stalled_for_ms":60000,"post":"claims/blue/stall-"}`)
	for key := range strings.FieldsSeq("blue/need blue/first blue/part/1 blue/feeds/1 blue/batched blue/copied blue/linked blue/awaited " +
		"red/alone red/pair-1 red/pair-2 red/for-all red/batched red/copied red/linked red/parent red/needed red/ready red/mine") {
		post(key, "")
	}
	post("red/needs", `,"needs":["claims/blue/need"]`)
	post("red/after", `,"after":["claims/blue/first"]`)
	post("red/after-all", `,"after":["claims/blue/part/*"]`)
	post("red/fed", `,"after":["claims/red/made-*"]`)
	post("red/done", ","+c.upload("w", "task"))
	c.call(200, c.with("Raftboard-Attachments: true").call(200, "POST /claims", `{"key":"claims/red/done"}`).leaseRoute("complete"), `{}`)
	mine := red.call(200, "POST /claims", `{"key":"claims/red/mine","ttl_ms":3600000}`)
	red.call(200, mine.leaseRoute("wait"), `{"name":"w","keys":["claims/red/done"]}`)

	// Blue overdraws a budget that holds red back too, and by more if it is busy.
	c.call(200, "POST /queues", `{"pattern":"claims/*/capped","budget":"usd=1"}`)
	post("red/capped", "")
	cost := map[bool]int{false: 2, true: 3}[busy]
	c.call(200, claim("", "blue/capped").leaseRoute("complete"), fmt.Sprintf(`{"report":{"counts":{"usd":%d}}}`, cost))

	c.call(200, claim(worker("a", "claims/red/**"), "red/alone").leaseRoute("report"), `{"log":"red's own"}`)
	c.call(200, claim(worker("b", "claims/**"), "red/for-all").leaseRoute("report"), `{"log":"one job"}`)
	pair := worker("c", "claims/red/**")
	claim(pair, "red/pair-2")
	c.call(200, claim(pair, "red/pair-1").leaseRoute("report"), `{"log":"red's pair"}`)
	c.call(202, claim("", "red/parent").leaseRoute("wait"), `{"name":"w","keys":["claims/blue/awaited","claims/blue/first","claims/red/ready"]}`)

	// Blue's output gets into a log of red's in three ways: as the log of a batch, as its copy, and by a link between two loops.
	printed := fmt.Sprintf(`"log":"blue is busy: %t","progress":"%[1]t"`, busy)
	batch := worker("d", "claims/**")
	carrier, other := claim(batch, "red/batched"), claim(batch, "blue/batched")
	c.call(200, carrier.leaseRoute("report"), "{"+printed+"}")
	c.call(200, other.leaseRoute("report"), `{"shares":"`+carrier.text("lease")+`"}`)
	batch = worker("e", "claims/**")
	other, carrier = claim(batch, "blue/copied"), claim(batch, "red/copied")
	c.call(200, other.leaseRoute("complete"), `{"report":{"counts":{"usd":1}}}`)
	c.call(200, carrier.leaseRoute("fail"), `{"park":true,"report":{`+printed+`}}`)
	other, carrier = claim("", "blue/linked"), claim("", "red/linked")
	c.call(200, other.leaseRoute("report"), `{"shares":"`+carrier.text("lease")+`"}`)
	c.call(200, carrier.leaseRoute("report"), "{"+printed+"}")

	if busy {
		for key := range strings.FieldsSeq("blue/part/0 blue/part/2 blue/feeds/2 blue/watched blue/idle") {
			post(key, "")
		}
		post("blue/follower", `,"after":["claims/red/needed"]`)
		for key := range strings.FieldsSeq("need first part/1") {
			claim("", "blue/"+key)
		}
		for key := range strings.FieldsSeq("part/2 watched awaited") {
			c.call(200, claim("", "blue/"+key).leaseRoute("complete"), `{"result":"task","report":{"counts":{"usd":1}}}`)
		}
		c.call(200, "POST /append/facts/a", `"task"`)
		c.call(200, "POST /inbox", `{"to":"all","text":"task"}`, "Raftboard-Agent: boss")
		c.call(200, "POST /queues", `{"pattern":"claims/blue/other/**","paused":true}`)
	}
	sleepToNext(5 * time.Minute)
}

// sampleValues is a constant: what the reads are asked, by the name of a parameter.
var sampleValues = map[string][]string{
	"pattern": {"claims/red/**", "claims/red/made-*", "claims/**", "claims/*/**"}, "group": {"red", "blue"}, "prefix": {"claims/red"}, "text": {"task"}, "about": {"task"}, "query": {"task"},
	"lease": {"LEASE"}, "id": {"LOOP"}, "loop": {"LOOP"}, "feeders": {"0"}, "from_rev": {"0"}, "from": {"0"}, "after_rev": {"0"}, "name": {"w"},
	"phase": {"p"}, "path": {"/shared_memory/a", "shared_memory/a"}, "sequence": {"1"}, "version_read": {"1"}, "board": {"default"},
	"patterns": {"claims/red/**", "claims/**"}, "watch": {"lease:claims/red/**", "lease:claims/**"}, "holder": {"boss"}, "scrub_point": {"1"},
}

func samplesOf(name string) (values []string) {
	if !slices.Contains([]string{"key", "keys", "ref", "item"}, name) {
		return sampleValues[name]
	}
	for _, key := range redKeys {
		values = append(values, "claims/red/"+key)
	}
	return values
}

// A parameter is what a route or a tool takes, with the values to try.
type parameter struct {
	name     string
	required bool
	values   []string
}

// combinations gives every required parameter each of its values. It then adds each optional value alone, and beside a pattern.
func combinations(t *testing.T, read string, parameters []parameter) []map[string]string {
	with := func(all []map[string]string, p parameter) (more []map[string]string) {
		for _, given := range all {
			for _, value := range p.values {
				more = append(more, maps.Clone(given))
				more[len(more)-1][p.name] = value
			}
		}
		return more
	}
	least := []map[string]string{{}}
	for _, p := range parameters {
		if p.required {
			least = with(least, p)
		}
	}
	if len(least) == 0 {
		t.Errorf("sampleValues lacks a parameter that %s requires: %v", read, parameters)
	}
	all := slices.Clone(least)
	if i := slices.IndexFunc(parameters, func(p parameter) bool { return p.name == "pattern" && !p.required }); i >= 0 {
		least = append(least, with(least, parameter{name: "pattern", values: sampleValues["pattern"][:1]})...)
	}
	for _, p := range parameters {
		if !p.required {
			all = append(all, with(least, p)...)
		}
	}
	return all
}

func valuesFor(name string, isFlag bool, enum []any) []string {
	values := slices.Clone(samplesOf(name))
	if isFlag {
		values = []string{"true"}
	}
	for _, word := range enum {
		values = append(values, fmt.Sprint(word))
	}
	return values
}

// postedReads is a constant: the routes that read although they are no GET. A refused claim is one, because it describes the queue.
var postedReads = map[string][]string{
	"claim": {"POST /claims\n" + `{"key":"claims/red/capped"}`, "POST /claims\n" + `{"next":"claims/red/capped"}`,
		"POST /claims\n" + `{"key":"claims/red/needs"}`, "POST /claims\n" + `{"key":"claims/red/after-all"}`, "POST /claims\n" + `{"next":"claims/red/fed"}`},
	"claimBatch":       {"POST /claims/batch\n" + `{"next":"claims/red/capped","count":2}`},
	"claudeCodeHook":   {"POST /hooks/claude-code\n" + `{"hook_event_name":"PostToolBatch"}`},
	"listEndedClaims":  {"POST /claims/ended\n" + `{"leases":["LEASE"]}`},
	"runMemoryCommand": {"POST /memory\n" + `{"command":"view","path":"/shared_memory"}`},
	"runTool":          {"POST /tools/bb_claim\n" + `{"next":"claims/red/capped"}`},
	"sync": {"POST /sync\n" + `{"worker":{"pattern":"claims/red/*","asks":"start","retry_for_ms":60000}}`,
		"POST /sync\n" + `{"worker":{"pattern":"claims/red/*","asks":"idle","until_empty":true,"idle_ms":60000}}`,
		"POST /sync\n" + `{"worker":{"pattern":"claims/red/needs","asks":"idle","until_empty":true}}`,
		"POST /sync\n" + `{"worker":{"pattern":"claims/red/made-*","asks":"idle","until_empty":true}}`},
	"takeNotice":  {"POST /notice"},
	"waitForNews": {"POST /wait\n" + `{"watch":["lease:claims/red/**"],"after_rev":1}`, "POST /wait\n" + `{"watch":["lease:claims/**"],"after_rev":1}`},
}

// writeRoutes is a constant: all other routes that are no GET.
var writeRoutes = strings.Fields(`acceptItems acceptMessages addCounts addNamespace addTrigger answerItem appendItem archiveMessages beginExecution cancelItems checkScope closeBoard
	closeLoop compactBoard completeClaim completePhase createBoard createInvitation createJobCredential createToken definePhases deleteBoard
	deleteKey dropWatermark editItems emit endMember erase failClaim finishBatch forgetLanes forkBoard importWatermarks invalidateRecord
	keepFailedFiles lockPaths lockPhase markRead notePresent openLoop pauseSchedule postDigest postItems postMessage purgeItems
	putAttachment releaseClaim releaseItems releasePathLock removeTrigger renewBatch renewClaim renewLoop renewPathLock
	renewPhase reopenPhase replaceSettings reportBatch reportClaim reportConflict resolveConflict resumeSchedule retryItems
	revokeToken runTxn scrub sendMessage setDiskBudget setKey setMemoryBudget setQueueRule settleConflict startMember stepDown
	storeSteps unlockPaths unlockPhase uploadAttachment waitFor writePhase`)

// everyRouteRead lists the requests for each route. A body follows its request after a line break.
func everyRouteRead(t *testing.T) map[string][]string {
	reads := maps.Clone(postedReads)
	for _, op := range operations {
		id := op.Operation.OperationID
		if op.Method != "GET" && postedReads[id] == nil && !slices.Contains(writeRoutes, id) {
			t.Errorf("add %s to postedReads or to writeRoutes", id)
		}
		if op.Method != "GET" || op.Path == "/openapi.json" || op.Path == "/" {
			continue
		}
		var parameters []parameter
		for _, p := range slices.Concat(op.PathItem.Parameters, op.Operation.Parameters) {
			if schema := p.Value.Schema.Value; p.Value.In != "header" && p.Value.Name != "stale" {
				if schema.Items != nil { // a list gets each of its words alone
					schema = schema.Items.Value
				}
				parameters = append(parameters, parameter{p.Value.Name, p.Value.Required, valuesFor(p.Value.Name, schema.Type.Is("boolean"), schema.Enum)})
			}
		}
		for _, given := range combinations(t, op.Path, parameters) {
			path, query := op.Path, url.Values{}
			for name, value := range given {
				if strings.Contains(path, "{"+name+"}") {
					path = strings.Replace(path, "{"+name+"}", value, 1)
				} else {
					query.Set(name, value)
				}
			}
			if below, found := strings.CutPrefix(path, "/v1/boards/default/"); found {
				path = "/" + below
			}
			reads[id] = append(reads[id], "GET "+path+"?"+strings.ReplaceAll(query.Encode(), "%2F", "/"))
		}
	}
	return reads
}

func everyToolRead(t *testing.T) map[string][]string {
	reads := map[string][]string{}
	set, err := toolset.NewCatalog().Select("all")
	must(t, err)
	for _, tool := range set.Tools() {
		if tool.Effect != toolset.Reads {
			continue
		}
		var schema struct {
			Required   []string
			Properties map[string]struct {
				Type any
				Enum []any
			}
		}
		must(t, json.Unmarshal(tool.InputSchema, &schema))
		var parameters []parameter
		for name, p := range schema.Properties {
			parameters = append(parameters, parameter{name, slices.Contains(schema.Required, name), valuesFor(name, p.Type == "boolean", p.Enum)})
		}
		for _, given := range combinations(t, tool.Name, parameters) {
			input := map[string]any{}
			for name, value := range given {
				switch schema.Properties[name].Type {
				case "string":
					input[name] = value
				case "array":
					input[name] = []string{value}
				default:
					input[name] = json.RawMessage(value)
				}
			}
			body, err := json.Marshal(input)
			must(t, err)
			reads[tool.Name] = append(reads[tool.Name], "POST /tools/"+tool.Name+"\n"+string(body))
		}
	}
	return reads
}
