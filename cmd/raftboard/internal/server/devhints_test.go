package server

import (
	"errors"
	"runtime"
	"strings"
	"testing"

	"raftboard/cmd/raftboard/exitcode"
)

func TestOnlyOnWindowsAHintThatNamesServeSaysWhereItRuns(t *testing.T) {
	flags := new(app).devCommand().Flags()
	if err := flags.Set("grpc-addr", ":8970"); err != nil {
		t.Fatal(err)
	}
	refusal, _ := errors.AsType[*exitcode.Error](sayWhereServeRuns(refuseNetwork(flags)))
	if strings.Contains(refusal.Hint, "Linux, macOS or WSL") != (runtime.GOOS == "windows") {
		t.Error(refusal.Hint)
	}
}
