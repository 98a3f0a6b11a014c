package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"raftboard/client/keynames"
	"raftboard/client/modeltext"
	"raftboard/client/tooldef"
	boardpb "raftboard/fsm/pb"
)

// fileInput has the arguments of all tools for files but mem_wait. Each schema admits only its own.
type fileInput struct {
	Path, Text string
	ViewRange  []int64 `json:"view_range"`
	FileText   string  `json:"file_text"`
	OldStr     string  `json:"old_str"`
	NewStr     string  `json:"new_str"`
	InsertLine int64   `json:"insert_line"`
	InsertText string  `json:"insert_text"`
	OldPath    string  `json:"old_path"`
	NewPath    string  `json:"new_path"`

	ExpectedVersion *uint64 `json:"expected_version"`
}

func memView(ctx context.Context, box toolbox, in fileInput) (*Observation, error) {
	if IsFileVersion(in.Path) {
		return viewVersion(ctx, box, in)
	}
	if slices.Equal(in.ViewRange, []int64{1, -1}) {
		in.ViewRange = nil
	}
	r, err := viewPage(ctx, box, in)
	seen, err := ofFile(r, err)
	if err != nil || r.File.GetPath() == "" && len(r.File.GetRows()) == 0 || r.File.GetDeleted() {
		return seen, err
	}
	first, last, end := 1, -1, max(int(r.File.Lines), len(r.File.Rows))
	if in.ViewRange != nil {
		first, last = int(min(in.ViewRange[0], int64(end)+1)), int(min(in.ViewRange[1], int64(end)))
	}
	if last != -1 {
		end = last
	}
	if len(r.File.Rows) > 0 {
		seen.Text = modeltext.SkipRows(seen.Text, "\n", first-1)
	}
	text, kept, _ := modeltext.FirstRows(seen.Text, "\n", max(0, end-first+1))
	switch next := first + kept; {
	case kept == 0 && next <= end:
		text = afterFence(text, fmt.Sprintf("Line %d is too long to show. To read on, call bb_read with key %s@%d and from_line %[1]d.", first, r.Key, r.Version))
	case next <= end:
		text = afterFence(text, fmt.Sprintf("For the rest, view it again with view_range [%d,%d].", next, last))
	case r.File.UnseenFrom > 0:
		text = afterFence(text, fmt.Sprintf("The file counts as viewed once you have also viewed the lines %d to %d.", r.File.UnseenFrom, r.File.UnseenTo))
	}
	seen.Text = text
	return seen, nil
}

// viewBytes is how much of a file the board shows, so that it counts as seen only what fits in the answer.
const viewBytes = 24_000

func viewPage(ctx context.Context, box toolbox, in fileInput) (*boardpb.Result, error) {
	r, err := box.w.viewFile(ctx, &boardpb.FileView{Path: in.Path, ViewRange: in.ViewRange, MaxBytes: viewBytes})
	// The board takes no range for a directory, and a model needs one to continue a long listing.
	if refused, is := errors.AsType[*Error](err); is && refusesRangeOfDirectory(refused.Result, in.ViewRange) {
		return box.w.ViewFile(WithIdempotencyKey(ctx, keynames.NextSubkey(stringFrom(ctx, identityKey))), in.Path)
	}
	return r, err
}

// refusesRangeOfDirectory rules out the other refusals of a range: it is malformed, or Got is a line beyond the end of a file.
func refusesRangeOfDirectory(r *boardpb.Result, lines []int64) bool {
	return r.Field == "view_range" && r.Got == 0 && len(lines) == 2 && lines[0] >= 1 && (lines[1] == -1 || lines[1] >= lines[0])
}

// afterFence adds a line to the answer of a view, whose status line stays the last one.
func afterFence(text, note string) string {
	if i := strings.LastIndex(text, ">\nShared memory: "); i >= 0 && i+1 == strings.LastIndexByte(text, '\n') {
		return text[:i+1] + "\n" + note + text[i+1:]
	}
	return text + "\n" + note
}

// viewVersion shows an earlier version of a file. A long one comes in the pages of bb_read.
func viewVersion(ctx context.Context, box toolbox, in fileInput) (*Observation, error) {
	seen, err := ofFile(box.b.ViewFileVersion(ctx, in.Path, box.reading(), in.ViewRange...))
	if err != nil || len(seen.Text) <= modeltext.MaxAnswer {
		return seen, err
	}
	page := readInput{Key: fmt.Sprintf("%s@%d", seen.Ref, seen.Version)}
	if in.ViewRange != nil {
		page.FromLine, page.ToLine = uint64(in.ViewRange[0]), uint64(max(0, in.ViewRange[1]))
	}
	return bbRead(ctx, box, page)
}

func memCreate(ctx context.Context, box toolbox, in fileInput) (*Observation, error) {
	if in.ExpectedVersion == nil && tooldef.SharesLoop(ctx) {
		in.ExpectedVersion = new(uint64) // the file must be new
	}
	return ofFile(box.w.CreateFile(ctx, in.Path, in.FileText, FileOptions{IfVersion: in.ExpectedVersion}))
}

func memStrReplace(ctx context.Context, box toolbox, in fileInput) (*Observation, error) {
	return ofFile(box.w.ReplaceInFile(ctx, in.Path, in.OldStr, in.NewStr, FileOptions{}))
}

func memInsert(ctx context.Context, box toolbox, in fileInput) (*Observation, error) {
	return ofFile(box.w.InsertIntoFile(ctx, in.Path, in.InsertLine, in.InsertText, FileOptions{IfVersion: in.ExpectedVersion}))
}

func memAppend(ctx context.Context, box toolbox, in fileInput) (*Observation, error) {
	return ofFile(box.w.AppendToFile(ctx, in.Path, in.Text, FileOptions{}))
}

func memDelete(ctx context.Context, box toolbox, in fileInput) (*Observation, error) {
	return ofFile(box.w.DeleteFile(ctx, in.Path, FileOptions{IfVersion: in.ExpectedVersion}))
}

func memRename(ctx context.Context, box toolbox, in fileInput) (*Observation, error) {
	return ofFile(box.w.RenameFile(ctx, in.OldPath, in.NewPath, FileOptions{}))
}

type waitInput struct {
	Path     string
	Timeout  *float64
	Watch    []string
	AfterRev uint64 `json:"after_rev"`
	Stay     bool
}

func memWait(ctx context.Context, box toolbox, in waitInput) (*Observation, error) {
	longest := cmp.Or(tooldef.LongestWait(ctx), MaxNewsWait)
	op := &boardpb.FileWait{WaitMs: longest.Milliseconds(), Watch: in.Watch, AfterRev: in.AfterRev, Stay: in.Stay}
	if in.Timeout != nil {
		op.WaitMs = int64(min(max(*in.Timeout, 0), longest.Seconds()) * 1000)
	}
	if in.Path != "" {
		op.Watch = append(op.Watch, in.Path)
	}
	// The board knows which files a loop has viewed. For the rest, it must go on from the last wait.
	op.Resume = slices.ContainsFunc(op.Watch, func(watched string) bool { return strings.Contains(watched, ":") })
	return ofFile(box.w.Do(ctx, &boardpb.Command{Op: &boardpb.Command_FileWait{FileWait: op}}))
}

// ofFile passes on the board's own words, and leaves it to use to word what was not done.
func ofFile(r *boardpb.Result, err error) (*Observation, error) {
	if err != nil {
		return nil, err
	}
	return &Observation{Outcome: "ok", Text: r.GetFile().GetText(), Ref: r.GetKey(), Version: r.GetVersion()}, nil
}

// MemoryTool translates the input of shared_memory, the single tool that some prompts are written for, into
// a call of a mem_ tool: {"command":"view","path":…} is mem_view with {"path":…}. Such a tool has one
// schema for all commands, so a blank argument of another command counts as left out. The error is an *Error.
func MemoryTool(input []byte) (name string, arguments []byte, err error) {
	if name, arguments, err = tooldef.Translate(tooldef.SharedMemory, input); err != nil {
		return "", nil, untranslatable(err)
	}
	return name, arguments, nil
}

func untranslatable(err error) error {
	return &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "command", Message: err.Error()}}
}
