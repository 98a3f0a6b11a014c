package job

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"

	"raftboard/client"
	"raftboard/client/worker/attachfile"
	boardpb "raftboard/fsm/pb"
)

// completion is a file in $RAFTBOARD_OUT, with which a job asks its worker to complete the item for it. The Python
// client writes the same format.
type completion struct {
	Result     []byte           `json:"result"`
	ResultsKey string           `json:"results_key"`
	Cites      []string         `json:"cites"`
	Sizes      map[string]int64 `json:"sizes"`  // of all files, by name
	Copies     []string         `json:"copies"` // the files that are there only for this completion
}

// LeaveCompletion writes the completion file for a job that wants to complete its own item, but cannot upload the files in its output
// directory, out. The worker then takes over: it can wait for longer, and can keep the output for a later attempt.
func LeaveCompletion(out string, op *boardpb.Complete, copies ...string) error {
	text, _ := json.Marshal(completion{op.Result, op.ResultsKey, op.Cites, sizesIn(out), copies}) // it has only texts and numbers
	return os.WriteFile(filepath.Join(out, attachfile.Completion), text, 0o644)                   // in a container, the job may be another user
}

// LeftCompletion reads what LeaveCompletion has written. It is intact unless the job has since added, removed or
// shortened a file. A file may grow, because the job may write the error of its failed upload to a log there.
func LeftCompletion(out string) (_ client.Done, found, intact bool) {
	c, found := readCompletion(out)
	maps.DeleteFunc(c.Sizes, func(name string, _ int64) bool { return attachfile.Include.LeavesOut(name) })
	intact = found && maps.EqualFunc(c.Sizes, sizesIn(out), func(then, now int64) bool { return now >= then })
	return client.Done{Result: c.Result, ResultsKey: c.ResultsKey, Cites: c.Cites}, found, intact
}

// WithdrawCompletion undoes LeaveCompletion, so that the job can complete its item anew.
func WithdrawCompletion(out string) error {
	c, found := readCompletion(out)
	if !found {
		return nil
	}
	for _, name := range append(c.Copies, attachfile.Completion) {
		if err := os.Remove(filepath.Join(out, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func readCompletion(out string) (c completion, found bool) {
	path := filepath.Join(out, attachfile.Completion)
	if info, err := os.Lstat(path); out == "" || err != nil || !info.Mode().IsRegular() {
		return c, false
	}
	text, err := os.ReadFile(path)
	found = err == nil && json.Unmarshal(text, &c) == nil
	return c, found
}

func sizesIn(out string) map[string]int64 {
	sizes := map[string]int64{}
	for _, f := range ListOutputs(out, attachfile.Include) {
		sizes[string([]rune(f.Name))] = f.Size // JSON replaces bytes that are not UTF-8 in the same way
	}
	return sizes
}
