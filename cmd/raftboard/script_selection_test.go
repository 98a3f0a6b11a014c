package main

import (
	"flag"
	"path/filepath"
	"strings"
	"testing"
)

// selectedScripts returns a sample, because all scripts together start thousands of processes.
// The tag medium selects them all, and -run Transcripts/NAME finds any of them.
func selectedScripts(t *testing.T) (files []string) {
	if allScripts || strings.Contains(flag.Lookup("test.run").Value.String(), "/") {
		return scriptsIn(t, "testdata/script")
	}
	for _, name := range []string{"firstminute_T93", "walkthrough", "blackboard", "queue", "mcp", "status", "windows_jobs"} {
		files = append(files, "testdata/script/"+name+".txtar")
	}
	return files
}

func scriptsIn(t *testing.T, dir string) []string {
	files, err := filepath.Glob(dir + "/*.txtar")
	if len(files) == 0 {
		t.Fatalf("%s has no scripts: %v", dir, err)
	}
	return files
}
