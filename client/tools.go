package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/modeltext"
	"raftboard/internal/strictjson"
	"raftboard/internal/tooldef"
	wirepb "raftboard/transport/pb"
)

// Tool is a function of the board as a host offers it to a model: a name, what the model is
// told of it, and the JSON Schema (draft 2020-12) of its input.
type Tool struct {
	Name        string          `json:"name"`
	Description string          `json:"description"`
	InputSchema json.RawMessage `json:"input_schema"`
}

// Tools are the functions that UseTool runs.
func Tools() []Tool { return toolsWithout(nil) }

func toolsWithout(surfaces []boardpb.Surface) []Tool {
	out := []Tool{}
	for _, d := range tooldef.All(0) {
		if !slices.Contains(surfaces, d.Surface) {
			out = append(out, Tool{d.Name, d.Description, d.Schema})
		}
	}
	return out
}

// Tools are the tools that the board offers: none of a surface that it is without.
func (b *Board) Tools(ctx context.Context) ([]Tool, error) {
	answer, _, err := b.Describe(ctx, ReadOptions{})
	if err != nil {
		return nil, err
	}
	return toolsWithout(answer.GetHead().GetSettings().GetWithout()), nil
}

// Prompt tells a model how to work on this board with Tools, in at most 2,048 bytes. It holds nothing
// that an agent wrote, so it can be a part of a system prompt.
func (b *Board) Prompt(ctx context.Context) (string, error) {
	answer, _, err := b.Describe(ctx, ReadOptions{})
	if err != nil {
		return "", err
	}
	return modeltext.Prompt(modeltext.FaceOf(ctx), b.name, answer.GetHead().GetSettings()), nil
}

// Observation is what a model is told of a call: never an exception, also when nothing was done.
type Observation struct {
	Outcome string `json:"outcome"` // ok, version_conflict, or the code of the refusal
	Text    string `json:"text"`    // for a user's or a tool's message, never a system prompt
	Ref     string `json:"ref,omitempty"`
	Version uint64 `json:"version,omitempty"`
}

// UseTool runs a call that a model made of one of the Tools, with its input as JSON. What the
// server refuses, and an input that does not fit the schema, is an Observation for the model.
// The error is for the host: the board could not be reached, or ctx ended; ErrUnknown then means
// that a write may have happened, and the same call under the same identity (WithIdempotencyKey)
// finds out. A call that can succeed only in a Loop gives ErrNeedsLoop, together with an Observation.
//
// It also runs the tool shared_memory, which Tools does not list: see MemoryTool.
func (b *Board) UseTool(ctx context.Context, name string, input []byte) (*Observation, error) {
	return use(ctx, toolbox{b: b, w: b.writes}, name, input)
}

// UseTool is Board.UseTool under the identity of this loop.
func (l *Loop) UseTool(ctx context.Context, name string, input []byte) (*Observation, error) {
	return use(ctx, toolbox{b: l.b, w: l.writes, loop: l}, name, input)
}

// toolbox is what a tool works with.
type toolbox struct {
	b    *Board
	w    writes
	loop *Loop
	tool string // the name that the model called
}

func (t toolbox) reading() ReadOptions { return ReadOptions{Loop: t.loop} }

// constant: the function of each tool that package tooldef defines.
var toolFuncs = map[string]func(context.Context, toolbox, []byte) (*Observation, error){
	"bb_list":         typed(bbList),
	"bb_read":         typed(bbRead),
	"bb_write":        typed(bbWrite),
	"bb_append":       typed(bbAppend),
	"mem_view":        typed(memView),
	"mem_create":      typed(memCreate),
	"mem_str_replace": typed(memStrReplace),
	"mem_insert":      typed(memInsert),
	"mem_append":      typed(memAppend),
	"mem_delete":      typed(memDelete),
	"mem_rename":      typed(memRename),
	"mem_wait":        typed(memWait),
}

// use finds the tool, and tells the model what was refused.
func use(ctx context.Context, box toolbox, name string, input []byte) (*Observation, error) {
	box.tool = name
	seen, err := box.run(ctx, name, input)
	refused, is := errors.AsType[*Error](err)
	switch {
	case !is:
		return seen, err
	case box.loop == nil && (refused.Result.Outcome == boardpb.Outcome_OUTCOME_NOT_SEEN || refused.Result.Field == "loop"):
		return box.needsLoop(ctx, refused.Result)
	case forTheModel(refused):
		return box.b.ToolRefusal(ctx, name, refused.Result), nil
	}
	return nil, err
}

func (t toolbox) run(ctx context.Context, name string, input []byte) (_ *Observation, err error) {
	if name == modeltext.MemoryTool {
		if name, input, err = MemoryTool(input); err != nil {
			return nil, err
		}
	}
	if run, known := toolFuncs[name]; known {
		return run(ctx, t, input)
	}
	var known []string
	for _, one := range Tools() {
		known = append(known, one.Name)
	}
	return badInput(fmt.Sprintf("no tool is called %q; there are %s", clip(name), strings.Join(known, ", "))), nil
}

func badInput(text string) *Observation { return &Observation{Outcome: "bad_request", Text: text} }

func clip(s string) string { return s[:min(len(s), 64)] }

// typed reads the input of a tool into its struct. What the schema says of single fields is
// checked by the server, which says it better; here is only what a struct cannot hold.
func typed[T interface{ lack() string }](run func(context.Context, toolbox, T) (*Observation, error)) func(context.Context, toolbox, []byte) (*Observation, error) {
	return func(ctx context.Context, box toolbox, input []byte) (*Observation, error) {
		if !utf8.Valid(input) { // the decoder would put other characters in its place
			return badInput("the input is not UTF-8"), nil
		}
		var in T
		d := json.NewDecoder(bytes.NewReader(input))
		d.DisallowUnknownFields()
		if err := d.Decode(&in); err != nil {
			if syntax := (*json.SyntaxError)(nil); errors.As(err, &syntax) {
				return badInput("the input is no JSON object: " + err.Error()), nil
			}
			return badInput("the input does not fit the tool's schema: " + strictjson.Describe(err)), nil
		}
		if _, err := d.Token(); err != io.EOF {
			return badInput("the input is more than one JSON document"), nil
		}
		if strictjson.HasLoneSurrogate(input) {
			return badInput("the input contains half of a surrogate pair"), nil
		}
		if why := in.lack(); why != "" {
			return badInput("the input does not fit the tool's schema: " + why), nil
		}
		return run(ctx, box, in)
	}
}

// whole is a number of JSON without a fraction: 3, and 3.0 too.
type whole uint64

func (w *whole) UnmarshalJSON(text []byte) error {
	var n float64
	if err := json.Unmarshal(text, &n); err != nil || n != math.Trunc(n) || n < 0 || n > 1<<53-1 {
		return fmt.Errorf("%s is no whole number from 0 to 2^53-1", clip(string(text)))
	}
	*w = whole(n)
	return nil
}

type listInput struct {
	Prefix string `json:"prefix"`
	After  string `json:"after"`
	Limit  *whole `json:"limit"`
}

func (in listInput) lack() string { return between("limit", in.Limit, 1, 200) }

type readInput struct {
	Key        string `json:"key"`
	FromLine   *whole `json:"from_line"`
	ToLine     *whole `json:"to_line"`
	FromByte   *whole `json:"from_byte"`
	ToByte     *whole `json:"to_byte"`
	LimitBytes *whole `json:"limit_bytes"`
}

func (in readInput) lack() string {
	return cmp.Or(missing("key", in.Key != ""), between("from_line", in.FromLine, 1, 1<<53), between("to_line", in.ToLine, 1, 1<<53),
		between("to_byte", in.ToByte, 1, 1<<53), between("limit_bytes", in.LimitBytes, 1, 256<<10))
}

// about is what comes with whatever is written.
type about struct {
	Summary    string   `json:"summary"`
	Cites      []string `json:"cites"`
	Source     string   `json:"source"`
	Generation *whole   `json:"generation"`
}

func (a about) lack() string {
	return cmp.Or(missing("summary", a.Summary != ""), between("generation", a.Generation, 1, 1<<53))
}

type writeInput struct {
	Key             string  `json:"key"`
	Content         *string `json:"content"`
	ExpectedVersion *whole  `json:"expected_version"`
	about
}

func (in writeInput) lack() string {
	return cmp.Or(missing("key", in.Key != ""), missing("content", in.Content != nil),
		missing("expected_version", in.ExpectedVersion != nil), in.about.lack())
}

type appendInput struct {
	Key      string  `json:"key"`
	Content  *string `json:"content"`
	ForClaim string  `json:"for_claim"`
	about
}

func (in appendInput) lack() string {
	return cmp.Or(missing("key", in.Key != ""), missing("content", in.Content != nil), in.about.lack())
}

func missing(name string, there bool) string {
	if there {
		return ""
	}
	return name + " is missing"
}

func between(name string, n *whole, least, most uint64) string {
	if n == nil || uint64(*n) >= least && uint64(*n) <= most {
		return ""
	}
	return fmt.Sprintf("%s is %d, not %d to %d", name, *n, least, most)
}

func (w *whole) or0() uint64 {
	if w == nil {
		return 0
	}
	return uint64(*w)
}

func bbList(ctx context.Context, box toolbox, in listInput) (*Observation, error) {
	answer, _, err := box.b.list(ctx, &wirepb.ListQuery{Prefix: &in.Prefix, After: in.After, Limit: uint32(in.Limit.or0()),
		Text: true, Nonce: randomHex(8)}, box.reading())
	if err != nil {
		return nil, err
	}
	return &Observation{Outcome: "ok", Text: answer.GetText()}, nil
}

func bbRead(ctx context.Context, box toolbox, in readInput) (*Observation, error) {
	answer, _, err := box.b.Content(ctx, &wirepb.ContentQuery{Key: in.Key, FromLine: in.FromLine.or0(), ToLine: in.ToLine.or0(),
		FromByte: in.FromByte.or0(), ToByte: in.ToByte.or0(), LimitBytes: uint32(in.LimitBytes.or0()), Nonce: randomHex(8), Itemized: true}, box.reading())
	if err != nil {
		return nil, err
	}
	seen := &Observation{Outcome: "ok", Text: answer.GetText(), Version: answer.GetVersion()}
	if answer.GetExists() {
		key, _, _ := strings.Cut(in.Key, "@")
		seen.Ref = fmt.Sprintf("%s@%d", key, answer.GetVersion())
	}
	return seen, nil
}

func bbWrite(ctx context.Context, box toolbox, in writeInput) (*Observation, error) {
	r, err := box.w.Set(ctx, in.Key, jsonString(*in.Content), SetOptions{IfVersion: in.ExpectedVersion.or0(), Summary: in.Summary,
		Cites: in.Cites, Source: in.Source, Generation: in.Generation.or0()})
	return box.written(ctx, r, in.Summary, err)
}

func bbAppend(ctx context.Context, box toolbox, in appendInput) (*Observation, error) {
	opts := AppendOptions{Summary: in.Summary, Cites: in.Cites, Source: in.Source, Generation: in.Generation.or0(), Unique: true}
	said := in.Summary
	if in.ForClaim != "" {
		claim := &boardpb.LeaseRef{Key: in.ForClaim, Generation: opts.Generation}
		if claim.Generation == 0 && box.loop != nil {
			var err error
			if claim.Generation, _, err = box.loop.Generation(ctx, claim.Key); err != nil {
				return nil, err
			}
		}
		// A duplicate would not be attached to the claim.
		opts.ForClaim, opts.Generation, opts.Unique = claim, 0, false
		if in.Key == claim.Key {
			opts.Generation = claim.Generation
		}
		said += "\nsaved as partial work on " + claim.Key
	}
	r, err := box.w.Append(ctx, in.Key, jsonString(*in.Content), opts)
	if r.GetLate() {
		said += "; your claim has ended, so stop working on it"
	}
	return box.written(ctx, r, said, err)
}

// written tells what became of a write, and the reference to hand over instead of the content.
func (t toolbox) written(ctx context.Context, r *boardpb.Result, summary string, err error) (*Observation, error) {
	r, err = lenient(r, err)
	switch ref := fmt.Sprintf("%s@%d", r.GetKey(), r.GetVersion()); {
	case err != nil:
		return nil, err
	case r.GetDuplicateOf() != "":
		return &Observation{Outcome: "ok", Text: "nothing was added: an equal item is there, " + r.DuplicateOf, Ref: r.DuplicateOf, Version: r.Version}, nil
	case r.GetOutcome() == boardpb.Outcome_OUTCOME_OK:
		return &Observation{Outcome: "ok", Text: ref + " — " + summary, Ref: ref, Version: r.Version}, nil
	}
	return t.b.ToolRefusal(ctx, t.tool, r), nil
}

// jsonString is a text as the one JSON string that is stored of it.
func jsonString(text string) []byte {
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	_ = e.Encode(text) // of a string: never fails
	return bytes.TrimSuffix(out.Bytes(), []byte("\n"))
}
