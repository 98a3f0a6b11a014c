package main

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"
)

func TestACommandStartsWithFewAllocationsAndNoCollection(t *testing.T) {
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), "raftboard", "version")
	cmd.Env = append(os.Environ(), "GOGC=", "GOMEMLIMIT=", "GODEBUG=inittrace=1,gctrace=1")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if line := regexp.MustCompile(`gc \d+ @.*`).Find(out); line != nil {
		t.Errorf("it collected garbage: %s", line)
	}
	allocated := 0
	for _, found := range regexp.MustCompile(`clock, (\d+) bytes`).FindAllSubmatch(out, -1) {
		bytes, _ := strconv.Atoi(string(found[1]))
		allocated += bytes
	}
	const most = 5 << 20
	if t.Log(allocated, "bytes"); allocated == 0 || allocated > most {
		t.Errorf("the packages allocate %d bytes before main, want at most %d; build large globals when they are first used:\n%s", allocated, most, out)
	}
}
