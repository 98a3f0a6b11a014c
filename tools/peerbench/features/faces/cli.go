package faces

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftboard/tools/peerbench/features/input"
)

const binary = "./raftboard"

// cliFace runs commands as a script would. What they print is parsed only after the task, because a script passes it on.
type cliFace struct {
	board       string
	scratch     string
	startMillis float64 // the wall time of a command that has nothing to do
	used        Children
}

func openCLI(ctx context.Context, board string) (face, error) {
	f := &cliFace{board: board, scratch: os.Getenv("RAFTBOARD_CONFIG_DIR"), startMillis: math.Inf(1)}
	for range 2 {
		began := time.Now()
		if _, err := f.run(ctx, nil, "trigger", "list"); err != nil {
			return nil, err
		}
		f.startMillis = min(f.startMillis, time.Since(began).Seconds()*1000)
	}
	f.used = Children{}
	return f, nil
}

func (*cliFace) close()                        {}
func (f *cliFace) children() (Children, error) { return f.used, nil }

func (f *cliFace) tasks() map[string]task {
	return map[string]task{"set": f.set, "get": f.get, "list": f.list, "dump": f.dump, "search": f.search, "post": f.post,
		"results": f.results, "wait": f.wait, "upload": f.upload, "download": f.download, "trigger": f.trigger,
		"send": f.send, "inbox": f.inbox, "tools": f.tools}
}

func (f *cliFace) run(ctx context.Context, stdin []byte, arguments ...string) ([]byte, error) {
	var complaints bytes.Buffer
	cmd := exec.CommandContext(ctx, binary, arguments...)
	cmd.Env, cmd.Stdin, cmd.Stderr = append(os.Environ(), "RAFTBOARD_BOARD="+f.board), bytes.NewReader(stdin), &complaints
	printed, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("raftboard %s: %w: %s", arguments[0], err, &complaints)
	}
	f.used.CPUMillis += (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds() * 1000
	f.used.StartMillis += f.startMillis
	return printed, nil
}

// column is one member of each object of some JSON Lines.
type column struct {
	member string
	lines  []byte
}

func (c column) MarshalJSON() ([]byte, error) {
	cells, err := each(slices.Collect(bytes.Lines(c.lines)), func(line []byte) (json.RawMessage, error) {
		var members map[string]json.RawMessage
		err := json.Unmarshal(line, &members)
		return members[c.member], err
	})
	return Encode(cells), err
}

func (f *cliFace) column(ctx context.Context, member string, arguments ...string) (column, error) {
	lines, err := f.run(ctx, nil, append(arguments, "-o", "jsonl")...)
	return column{member, lines}, err
}

func jsonLines(records []input.Record) (lines []byte) {
	for _, record := range records {
		lines = append(append(lines, Encode(record)...), '\n')
	}
	return lines
}

func (f *cliFace) set(ctx context.Context, o Order) (any, error) {
	return write(o.Records, func(record input.Record) error {
		_, err := f.run(ctx, Encode(record), "set", o.Prefix+record.ID, "-")
		return err
	})
}

func (f *cliFace) get(ctx context.Context, o Order) (any, error) {
	return f.column(ctx, "value", append([]string{"get"}, o.Keys...)...)
}

func (f *cliFace) list(ctx context.Context, o Order) (any, error) {
	printed, err := f.run(ctx, nil, "list", o.pattern(), "-o", "name")
	return strings.Fields(string(printed)), err
}

func (f *cliFace) dump(ctx context.Context, o Order) (any, error) {
	return f.column(ctx, "value", "dump", o.pattern())
}

func (f *cliFace) search(ctx context.Context, o Order) (any, error) {
	return each(o.Texts, func(question string) (string, error) {
		refs, err := f.run(ctx, nil, "search", question, "--limit", "10", "-o", "name")
		key, _, _ := strings.Cut(string(refs), "@")
		return key, err
	})
}

func (f *cliFace) post(ctx context.Context, o Order) (any, error) {
	_, err := f.run(ctx, jsonLines(o.Records), "post", "--from", "-", "--key", o.Prefix+"{id}")
	return nil, err
}

func (f *cliFace) results(ctx context.Context, o Order) (any, error) {
	return f.column(ctx, "result", "results", o.pattern())
}

func (f *cliFace) wait(ctx context.Context, o Order) (any, error) {
	const job = `"$0" post --from "$1" --key "$3{id}" --child >&2 && "$0" step children --wait-for "$3*" >"$2" && echo true`
	const commandsOfJob = 4 // It runs twice.
	children, results := filepath.Join(f.scratch, "children.jsonl"), filepath.Join(f.scratch, "results.jsonl")
	if err := os.WriteFile(children, jsonLines(o.Records), 0o600); err != nil {
		return nil, err
	}
	if _, err := f.run(ctx, nil, "work", o.Key, "--until-empty", "--", "/bin/sh", "-c", job, binary, children, results, o.Prefix); err != nil {
		return nil, err
	}
	f.used.StartMillis += commandsOfJob * f.startMillis
	lines, err := os.ReadFile(results)
	return column{"result", lines}, err
}

func (f *cliFace) upload(ctx context.Context, o Order) (any, error) {
	_, err := f.run(ctx, nil, "post", o.Key, "null", "--attach", o.Path)
	return nil, err
}

func (f *cliFace) download(ctx context.Context, o Order) (any, error) {
	_, err := f.run(ctx, nil, "get", o.Key, "--download", o.Path)
	return nil, err
}

func (f *cliFace) trigger(ctx context.Context, o Order) (any, error) {
	if _, err := f.run(ctx, nil, "trigger", "add", o.Key, "--on", o.On, "--post", o.Prefix, "--existing"); err != nil {
		return nil, err
	}
	return f.column(ctx, "result", "results", o.pattern(), "--wait", "1m")
}

func (f *cliFace) send(ctx context.Context, o Order) (any, error) {
	return write(o.Texts, func(text string) error {
		_, err := f.run(ctx, nil, "send", o.Key, text)
		return err
	})
}

func (f *cliFace) inbox(ctx context.Context, _ Order) (any, error) {
	return f.column(ctx, "text", "inbox")
}

func (f *cliFace) tools(ctx context.Context, o Order) (any, error) {
	return each(o.Calls, func(call Call) (string, error) {
		text, err := f.run(ctx, Encode(call.Arguments), "tool", call.Name, "-")
		return string(text), err
	})
}
