//go:build !windows

package mcpconfig

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
)

// beforeAnEdit runs the commands that the settings have for an edit, and returns what they print.
func beforeAnEdit(t *testing.T, settings Config) (output string) {
	t.Helper()
	var parsed struct {
		Hooks struct {
			PreToolUse []struct{ Hooks []struct{ Command string } }
		}
	}
	if err := json.Unmarshal([]byte(settings.String()), &parsed); err != nil {
		t.Fatal(err)
	}
	for _, hook := range parsed.Hooks.PreToolUse[0].Hooks {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", hook.Command).Output()
		if err != nil {
			t.Fatalf("%s: %v", hook.Command, err)
		}
		output += string(out)
	}
	return output
}

func TestAnEditOverHTTPWarnsIfNoNodeAnswers(t *testing.T) {
	t.Parallel()
	var status atomic.Int32
	node := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) }))
	defer node.Close()
	settings := Hooks(Server{URL: node.URL + "/v1/boards/b/hooks/claude-code"})
	warns := func() bool {
		out := beforeAnEdit(t, settings)
		if out != "" && (!json.Valid([]byte(out)) || !strings.Contains(out, "could not check whether somebody has locked")) {
			t.Fatalf("the hook printed %s", out)
		}
		return out != ""
	}
	for code, want := range map[int32]bool{http.StatusOK: false, http.StatusNotFound: false, http.StatusBadGateway: true} {
		status.Store(code)
		if got := warns(); got != want {
			t.Errorf("after the status %d, it warns: %t", code, got)
		}
	}
	node.Close()
	if !warns() {
		t.Error("it does not warn although nothing listens")
	}
}
