package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// filePath is what every tool for files names but mem_rename.
type filePath struct {
	Path string `json:"path"`
}

func (in filePath) lack() string { return missing("path", in.Path != "") }

type viewInput struct {
	filePath
	ViewRange []line `json:"view_range"`
}

func (in viewInput) lack() string {
	if n := len(in.ViewRange); in.ViewRange != nil && n != 2 {
		return fmt.Sprintf("view_range has %d numbers, not 2", n)
	}
	return in.filePath.lack()
}

type createInput struct {
	filePath
	FileText *string `json:"file_text"`
}

func (in createInput) lack() string {
	return cmp.Or(in.filePath.lack(), missing("file_text", in.FileText != nil))
}

type strReplaceInput struct {
	filePath
	OldStr string `json:"old_str"`
	NewStr string `json:"new_str"`
}

func (in strReplaceInput) lack() string {
	return cmp.Or(in.filePath.lack(), missing("old_str", in.OldStr != ""))
}

type insertInput struct {
	filePath
	InsertLine *whole `json:"insert_line"`
	InsertText string `json:"insert_text"`
}

func (in insertInput) lack() string {
	return cmp.Or(in.filePath.lack(), missing("insert_line", in.InsertLine != nil), missing("insert_text", in.InsertText != ""))
}

type appendLinesInput struct {
	filePath
	Text string `json:"text"`
}

func (in appendLinesInput) lack() string {
	return cmp.Or(in.filePath.lack(), missing("text", in.Text != ""))
}

type renameInput struct {
	OldPath string `json:"old_path"`
	NewPath string `json:"new_path"`
}

func (in renameInput) lack() string {
	return cmp.Or(missing("old_path", in.OldPath != ""), missing("new_path", in.NewPath != ""))
}

// line is the number of a line, or -1 for the last one: 3, and 3.0 too.
type line int64

func (l *line) UnmarshalJSON(text []byte) error {
	if string(text) == "-1" {
		*l = -1
		return nil
	}
	var n whole
	err := n.UnmarshalJSON(text)
	*l = line(n)
	return err
}

func memView(ctx context.Context, box toolbox, in viewInput) (*Observation, error) {
	var lines []int64
	for _, l := range in.ViewRange {
		lines = append(lines, int64(l))
	}
	if IsFileVersion(in.Path) {
		return ofFile(box.b.ViewFileVersion(ctx, in.Path, box.reading(), lines...))
	}
	return ofFile(box.w.ViewFile(ctx, in.Path, lines...))
}

func memCreate(ctx context.Context, box toolbox, in createInput) (*Observation, error) {
	return ofFile(box.w.CreateFile(ctx, in.Path, *in.FileText, FileOptions{}))
}

func memStrReplace(ctx context.Context, box toolbox, in strReplaceInput) (*Observation, error) {
	return ofFile(box.w.ReplaceInFile(ctx, in.Path, in.OldStr, in.NewStr, FileOptions{}))
}

func memInsert(ctx context.Context, box toolbox, in insertInput) (*Observation, error) {
	return ofFile(box.w.InsertIntoFile(ctx, in.Path, int64(*in.InsertLine), in.InsertText, FileOptions{}))
}

func memAppend(ctx context.Context, box toolbox, in appendLinesInput) (*Observation, error) {
	return ofFile(box.w.AppendToFile(ctx, in.Path, in.Text, FileOptions{}))
}

func memDelete(ctx context.Context, box toolbox, in filePath) (*Observation, error) {
	return ofFile(box.w.DeleteFile(ctx, in.Path, FileOptions{}))
}

func memRename(ctx context.Context, box toolbox, in renameInput) (*Observation, error) {
	return ofFile(box.w.RenameFile(ctx, in.OldPath, in.NewPath, FileOptions{}))
}

type waitInput struct {
	Path     *string  `json:"path"`
	Timeout  *float64 `json:"timeout"`
	Watch    []string `json:"watch"`
	AfterRev whole    `json:"after_rev"`
	Stay     bool     `json:"stay"`
}

func (in waitInput) lack() string {
	if n := len(in.Watch); n > 15 {
		return fmt.Sprintf("watch has %d patterns; at most 15", n)
	}
	return missing("path", in.Path == nil || *in.Path != "")
}

func memWait(ctx context.Context, box toolbox, in waitInput) (*Observation, error) {
	op := &boardpb.FileWait{WaitMs: MaxNewsWait.Milliseconds(), Watch: in.Watch, AfterRev: uint64(in.AfterRev), Stay: in.Stay}
	if in.Timeout != nil {
		op.WaitMs = int64(min(max(*in.Timeout, 0), MaxNewsWait.Seconds()) * 1000)
	}
	if in.Path != nil {
		op.Watch = append(op.Watch, *in.Path)
	}
	return ofFile(box.w.Do(ctx, &boardpb.Command{Op: &boardpb.Command_FileWait{FileWait: op}}))
}

// ofFile passes on the board's own words, and leaves it to use to word what was not done.
func ofFile(r *boardpb.Result, err error) (*Observation, error) {
	if err != nil {
		return nil, err
	}
	if r.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
		return nil, &Error{Result: r}
	}
	return &Observation{Outcome: "ok", Text: r.GetFile().GetText(), Ref: r.GetKey(), Version: r.GetVersion()}, nil
}

// MemoryTool translates the input of shared_memory, the single tool that some prompts are written for, into
// a call of a mem_ tool: {"command":"view","path":…} is mem_view with {"path":…}. Such a tool has one
// schema for all commands, so an argument that is null counts as left out. The error is an *Error.
func MemoryTool(input []byte) (name string, arguments []byte, err error) {
	var fields map[string]json.RawMessage
	var command string
	valid := json.Unmarshal(input, &fields) == nil && json.Unmarshal(fields["command"], &command) == nil
	var commands []string
	for _, t := range Tools() {
		if name, is := strings.CutPrefix(t.Name, "mem_"); is {
			commands = append(commands, name)
		}
	}
	if !valid || !slices.Contains(commands, command) {
		return "", nil, &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "command",
			Message: "the input must be a JSON object whose command is one of " + strings.Join(commands, ", ")}}
	}
	maps.DeleteFunc(fields, func(field string, value json.RawMessage) bool { return field == "command" || string(value) == "null" })
	arguments, err = json.Marshal(fields)
	return "mem_" + command, arguments, err
}
