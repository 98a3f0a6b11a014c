package job

import (
	"encoding/json"
	"os"
	"path/filepath"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/worker/attachfile"
)

// completion is also written by the Python client.
type completion struct {
	Result     []byte   `json:"result"`
	ResultsKey string   `json:"results_key"`
	Cites      []string `json:"cites"`
}

// LeaveCompletion is for a job that completes its own item, but cannot store the files in out. Its worker can wait
// for longer, and can keep the output for a later attempt.
func LeaveCompletion(out string, op *boardpb.Complete) error {
	text, _ := json.Marshal(completion{op.Result, op.ResultsKey, op.Cites})     // it has only texts
	return os.WriteFile(filepath.Join(out, attachfile.Completion), text, 0o644) // in a container, the job may be another user
}

// LeftCompletion returns what a job has left in that way.
func LeftCompletion(out string) (_ client.Done, found bool) {
	path := filepath.Join(out, attachfile.Completion)
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
		return client.Done{}, false
	}
	var c completion
	text, err := os.ReadFile(path)
	found = err == nil && json.Unmarshal(text, &c) == nil
	return client.Done{Result: c.Result, ResultsKey: c.ResultsKey, Cites: c.Cites}, found
}
