package mcp_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/gateway/gatewaytest"
	"raftboard/transport/clustertest"
)

const hook, silent, denied = "claude_code_hook", `\{\}$`, `.*"permissionDecision":"deny".*`

func edit(tool, file string) args {
	if tool == "NotebookEdit" {
		return args{"hook_event_name": "PreToolUse", "tool_name": tool, "file_path": "", "notebook_path": file}
	}
	return args{"hook_event_name": "PreToolUse", "tool_name": tool, "file_path": file, "notebook_path": ""}
}

func workTree(t *testing.T) string {
	top := t.TempDir()
	if err := os.Mkdir(filepath.Join(top, ".git"), 0o700); err != nil {
		t.Fatal(err)
	}
	return top
}

func TestTheHookRefusesAnEditOfWhatAnotherSessionHasLocked(t *testing.T) {
	t.Parallel()
	top, outside := workTree(t), filepath.Join(t.TempDir(), "notes")
	gatewaytest.Run(t, clustertest.Options{}, func(t *testing.T, c *gatewaytest.Cluster) {
		holder, _ := serveBridge(t, bridgeFor(c, claimAsWorker(t, c, "claims/a")))
		other, _ := serveBridge(t, bridgeFor(c, claimAsWorker(t, c, "claims/b")))
		file := filepath.Join(top, "obey me", "a.go")
		holder.call("bb_lock", args{"paths": []string{filepath.Dir(file)}}, "locked")
		c.Kill(c.Leader())
		for _, tool := range []string{"Edit", "Write", "MultiEdit", "NotebookEdit"} {
			text := other.call(hook, edit(tool, file), denied+`Another session of ann, who works on claims/a, has locked.*board_view .*obey me.*/board_view.*`)
			if strings.Count(text, "obey me") != 1 {
				t.Errorf("the path stands outside the fence: %s", text)
			}
			holder.call(hook, edit(tool, file), silent)
		}
		other.call(hook, edit("Read", file), silent)
		other.call(hook, edit("Edit", filepath.Join(top, "b.go")), silent)
		holder.call("bb_lock", args{"paths": []string{top}}, "locked")
		other.call(hook, edit("Edit", filepath.Join(top, "b.go")), denied)
		other.call(hook, edit("Edit", outside), silent)
		holder.call("bb_finish", args{"lease": holder.call("bb_claim", nil, granted), "action": "complete"}, "completed")
		other.call(hook, edit("Edit", file), silent)
		holder.call("bb_lock", args{"paths": []string{file}}, "error: ") // nothing may stay in the worker's loop
	})
}

func TestTheHookTellsTheNewsOnceAndWarnsOfAnOutage(t *testing.T) {
	t.Parallel()
	gatewaytest.Run(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *gatewaytest.Cluster) {
		h, _ := startBridge(t, c, "")
		turn := args{"hook_event_name": "PostToolBatch", "agent_id": ""}
		h.call(hook, nil, "error: .*hook_event_name")
		h.call(hook, turn, silent)
		h.call("bb_claim", args{"key": "claims/a"}, granted)
		lead := c.Dial("lead").Board("")
		must(lead.ForceRelease(t.Context(), "claims/a", "stuck"))
		must(lead.CreateFile(t.Context(), "/shared_memory/a", "x", client.FileOptions{}))
		h.call(hook, args{"hook_event_name": "PostToolBatch", "agent_id": "sub"}, silent)
		h.call(hook, turn, `.*"additionalContext":".*f-1.*\\nNews: You no longer hold claims/a \(forced\)[^\\]*"\}\}$`)
		h.call(hook, turn, silent)

		c.Kill(0)
		start := time.Now()
		text := h.call(hook, edit("Edit", "a.go"), `.*"additionalContext":"raftboard could not check.*"systemMessage":"raftboard could not check.*`)
		h.call(hook, turn, `\{"systemMessage":"raftboard could not read`)
		if took := time.Since(start); took > 10*time.Second || strings.Contains(text, "permissionDecision") {
			t.Errorf("after %v: %s", took, text)
		}
		c.Restart(0)
	})
}
