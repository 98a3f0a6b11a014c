package main

import (
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestServeRefusesOnWindowsBeforeItWritesAnything(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, stderr, status := raftboard(t, dir, nil, "serve", "--init", "--data-dir", "data", "--grpc-addr", unusedAddr())
	if status != 1 || !strings.Contains(stderr, "raftboard dev") {
		t.Errorf("exit status %d: %s", status, stderr)
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("it left %v behind", left)
	}
}

// The demo judges itself, and fails unless each of its faults took effect.
func TestTheDemoPassesOnWindows(t *testing.T) {
	t.Parallel()
	temp := t.TempDir()
	stdout, stderr, status := raftboard(t, temp, []string{"TMP=" + temp}, "demo", "-o", "json")
	if status != 0 || !strings.Contains(stdout, `"passed":true`) {
		t.Errorf("exit status %d: %s\n%s", status, stdout, stderr)
	}
	if left, _ := os.ReadDir(temp); len(left) > 0 {
		t.Errorf("it left %v behind", left)
	}
}

func TestTheDemoServesItsDashboardOnWindows(t *testing.T) {
	t.Parallel()
	demo := launchWith(t, []string{"TMP=" + t.TempDir()}, "demo", "--ui", "--workers", "2")
	url := regexp.MustCompile(`http://\S+/ui/`).FindString(demo.says("open the dashboard at"))
	page, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	if _ = page.Body.Close(); page.StatusCode != http.StatusOK {
		t.Errorf("%s: %s", url, page.Status)
	}
}
