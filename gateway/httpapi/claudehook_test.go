package httpapi_test

import (
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/node/nodetest"
	"raftboard/transport/clustertest"
)

func TestTheHookGivesEachNoticeOnceAndRenewsLeases(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *session) {
		const route = "POST /hooks/claude-code"
		c.call(400, route, `{"hook_event_name":"Stop"}`)
		ann := c.with("Raftboard-Agent: ann")
		ann.call(400, route, `{"prompt":"private"}`)
		lease := ann.call(200, "POST /claims", `{"key":"claims/a","ttl_ms":6000}`).text("lease")
		if _, err := c.Dial("bob").Board("").CreateFile(t.Context(), "/shared_memory/private", "private", client.FileOptions{}); err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct {
			event string
			told  bool
		}{{`"Stop"`, false}, {`"PostToolBatch","agent_id":"sub"`, false}, {`"PostToolBatch"`, true}, {`"UserPromptSubmit"`, false}} {
			time.Sleep(4 * time.Second)
			r := ann.call(200, route, `{"session_id":"s","prompt":"private","hook_event_name":`+step.event+`}`)
			if told := r.get("hookSpecificOutput") != nil; told != step.told {
				t.Errorf("%s: told %v", step.event, told)
			} else if told {
				r.want(`{"hookSpecificOutput":{"hookEventName":"PostToolBatch"}}`)
				if notice := r.text("hookSpecificOutput.additionalContext"); !strings.Contains(notice, "f-1") || strings.Contains(notice, "private") {
					t.Error(notice)
				}
			}
		}
		ann.call(200, "POST /claims/"+lease+"/complete", "{}")
	})
}

func TestTheHookWaitsForANoticeThatCommitsLate(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *session) {
		const route, turn = "POST /hooks/claude-code", `{"hook_event_name":"PostToolBatch"}`
		ann := c.with("Raftboard-Agent: ann")
		ann.call(200, route, turn)
		if _, err := c.Dial("bob").Board("").CreateFile(t.Context(), "/shared_memory/a", "x", client.FileOptions{}); err != nil {
			t.Fatal(err)
		}
		// The hook renews the leases first. Its second write takes longer than a bridge waits for one step.
		disk := c.Members[0].Disk
		disk.Break(nodetest.Fault{Slow: 2 * time.Millisecond})
		go func() {
			for disk.Waiting() == 0 && t.Context().Err() == nil {
				time.Sleep(time.Millisecond)
			}
			disk.Break(nodetest.Fault{Slow: 3500 * time.Millisecond})
			time.Sleep(time.Second)
			disk.Break(nodetest.Fault{})
		}()
		if notice := ann.call(200, route, turn).text("hookSpecificOutput.additionalContext"); !strings.Contains(notice, "f-1") {
			t.Errorf("the notice is %q", notice)
		}
	})
}

func TestTheHookRefusesEditsOfLockedFilesAndTellsOfALostLease(t *testing.T) {
	t.Parallel()
	runCluster(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *session) {
		const route = "POST /hooks/claude-code"
		ann, bob := c.with("Raftboard-Agent: ann"), c.with("Raftboard-Agent: bob")
		bob.call(200, "POST /locks", `{"paths":["src"]}`)
		for _, event := range []string{`"cwd":"/repo","tool_input":{"file_path":"/repo/src/a.go"}`, `"cwd":"C:\\repo","tool_input":{"file_path":"C:\\repo\\src\\a.go"}`} {
			event = `{"hook_event_name":"PreToolUse","tool_name":"Edit",` + event + `}`
			ann.call(200, route, event).want(`{"hookSpecificOutput":{"hookEventName":"PreToolUse","permissionDecision":"deny"}}`)
			if own := bob.call(200, route, event).get("hookSpecificOutput"); own != nil {
				t.Errorf("the holder got %v", own)
			}
		}
		for file, locked := range map[string]bool{"src/a.go": true, ".claude/worktrees/fix/src/a.go": true, "pkg/src/a.go": false} {
			event := `{"hook_event_name":"PreToolUse","tool_name":"Edit","cwd":"/my repo/pkg","tool_input":{"file_path":"/my repo/` + file + `"}}`
			if got := ann.call(200, route, event, "Raftboard-Work-Tree: %2Fmy+repo").get("hookSpecificOutput"); (got != nil) != locked {
				t.Errorf("an edit of %s from a subdirectory got %v", file, got)
			}
		}
		ann.call(200, "POST /claims", `{"key":"claims/a"}`)
		if _, err := c.Dial("lead").Board("").ForceRelease(t.Context(), "claims/a", "stuck"); err != nil {
			t.Fatal(err)
		}
		const turn = `{"hook_event_name":"PostToolBatch","tool_input":{"file_path":7}}`
		if news := ann.call(200, route, turn).text("hookSpecificOutput.additionalContext"); !strings.HasPrefix(news, "News: You no longer hold claims/a") {
			t.Error(news)
		}
		if again := ann.call(200, route, turn).get("hookSpecificOutput"); again != nil {
			t.Errorf("it was told again: %v", again)
		}
	})
}

func TestTheHookRenewsTheLeasesOfANamedLoopBeforeAnEdit(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, c *session) {
		const edit = `{"hook_event_name":"PreToolUse","tool_name":"Edit","cwd":"/repo","tool_input":{"file_path":"/repo/a.go"}}`
		loop := "?loop=" + c.call(200, "POST /loops", `{"ttl_ms":600000}`).text("loop")
		c.call(200, "POST /claims"+loop, `{"key":"claims/a","ttl_ms":6000}`)
		for range 4 { // a rival waits for longer than the lease would last
			c.call(409, "POST /claims", `{"key":"claims/a","wait_ms":4000}`)
			c.call(200, "POST /hooks/claude-code"+loop, edit).want(`{"hookSpecificOutput":null}`)
		}
		// A renewal that fails is no error, and the locks are still checked.
		c.call(200, "POST /locks", `{"paths":["a.go"]}`, "Raftboard-Agent: bob")
		c.call(200, "DELETE /loops/"+strings.TrimPrefix(loop, "?loop="), "")
		c.call(200, "POST /hooks/claude-code"+loop, edit).want(`{"hookSpecificOutput":{"permissionDecision":"deny"}}`)
	})
}
