package httpapi_test

import (
	"strings"
	"testing"

	"raftboard/transport/clustertest"
)

func TestABoardLivesFromCreationToDeletion(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 3}, func(t *testing.T, c *session) {
		c.call(400, "POST /v1/boards", `{"board":"apollo","without":["nothing"]}`)
		c.call(200, "POST /v1/boards", `{"board":"apollo","max_files":7,"without":["phases"],"namespaces":[{"pattern":"log/*","mode":"append"}]}`)
		c.at(1).call(409, "POST /v1/boards", `{"board":"apollo"}`).want(`{"code":"exists"}`)
		rev := c.call(200, "POST /v1/boards/apollo/append/log/a", "1").text("rev")
		about := c.at(2).call(200, "GET /v1/boards/apollo", "").want(`{"max_files":7,"without":["phases"],"namespaces":[{"counts":{"entries":1}}]}`)
		c.call(200, "POST /v1/boards/apollo/fork", `{"to":"copy"}`)
		c.call(200, "GET /v1/boards/copy/keys/log/a", "")
		c.call(200, "POST /v1/boards/apollo/compact", `{"before_rev":`+rev+`}`).want(`{"oldest_rev":` + rev + `}`)
		c.call(200, "POST /v1/boards/apollo/close", "")
		c.call(409, "POST /v1/boards/apollo/append/log/a", "2").want(`{"code":"stopping"}`)

		old := c.with("Raftboard-Incarnation: " + about.text("incarnation"))
		for node := range 2 {
			old.at(node).call(200, "DELETE /v1/boards/apollo", "", "Idempotency-Key: delete")
		}
		c.call(404, "GET /v1/boards/apollo", "")
		c.call(200, "POST /v1/boards", `{"board":"apollo"}`)
		c.call(200, "POST /v1/boards/apollo/append/facts/a", "1")
		old.call(410, "DELETE /v1/boards/apollo", "")
		c.call(200, "GET /v1/boards", "").want(`{"boards":[{"board":"default"},{"board":"apollo"},{"board":"copy"}]}`)
		for node := range 3 {
			c.at(node).call(200, "GET /v1/cluster", "").want(`{"voters":3,"leader":{},"nodes":[{"name":"n1"},{"name":"n2"},{"name":"n3"}]}`)
		}
	})
}

func TestTwoChangesOfOneVersionOfTheSettingsConflict(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		read := c.call(200, "GET /settings", "").body
		adding := func(pattern string) string {
			return strings.Replace(read, `"namespaces":[`, `"namespaces":[{"pattern":"`+pattern+`","mode":"append"},`, 1)
		}
		c.call(400, "PUT /settings", "").want(`{"field":"settings_version"}`)
		c.call(200, "PUT /settings", adding("one/*"))
		c.call(409, "PUT /settings", adding("two/*")).want(`{"outcome":"conflict"}`)
		c.call(200, "POST /append/one/a", "1")
	})
}

func TestMembersStartAndEnd(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /members/start", `{"poll":true}`, "Raftboard-Agent: ann")
		c.call(200, "POST /members/end", `{"name":"ann"}`)
		c.call(200, "GET /members", "").want(`{"members":[{"member":"ann","delivery":"poll","state":"ended","status":"completed"}]}`)
	})
}

func TestAForkSaysThatItsSchedulesArePaused(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "POST /triggers", `{"name":"nightly","post":"claims/nightly/","cron":"0 22 * * *","tz":"UTC"}`)
		c.call(200, "POST /fork", `{"to":"copy"}`).want(`{"warning":"~nightly is paused"}`)
	})
}

func TestSettingsTellNoLimitOfRoundsFromTheDefault(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		c.call(200, "POST /append/facts/a", "1")
		c.call(200, "GET /settings", "").want(`{"max_rounds":null}`)
		c.call(200, "PUT /settings", `{"max_rounds":0,"settings_version":1}`)
		c.call(200, "GET /settings", "").want(`{"max_rounds":0}`)
	})
}

func TestALimitThatSettingsLeaveOutStaysAsItIs(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, c *session) {
		c.call(200, "PUT /settings", `{"settings_version":0,"history_versions":500,"any_file_rate":1}`)
		c.call(200, "PUT /settings", `{"settings_version":0,"max_notes":7000}`)
		c.call(200, "GET /settings", "").want(`{"history_versions":500,"any_file_rate":1,"max_notes":7000}`)
		c.call(200, "PUT /settings", `{"settings_version":0,"any_file_rate":0}`)
		c.call(200, "GET /settings", "").want(`{"history_versions":500,"any_file_rate":0}`)
	})
}
