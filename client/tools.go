package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"raftboard/client/keynames"
	"raftboard/client/modeltext"
	"raftboard/client/tooldef"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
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

// MemoryTools are shared_memory and swarm_wait, which some prompts expect in place of the mem_ tools. UseTool runs them too.
func MemoryTools() (tools []Tool) {
	for _, d := range tooldef.MemoryTools(0) {
		tools = append(tools, Tool{d.Name, d.Description, d.Schema})
	}
	return tools
}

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
	tools := toolsWithout(answer.GetHead().GetSettings().GetWithout())
	for i, t := range tools {
		if answer.Job != nil {
			tools[i].Description, tools[i].InputSchema = tooldef.ForJob(t.Name, t.Description, t.InputSchema)
		}
	}
	return tools, nil
}

// Prompt tells a model how to work on this board with Tools, in at most 2,048 bytes. It holds nothing
// that an agent wrote, so it can be a part of a system prompt.
func (b *Board) Prompt(ctx context.Context) (string, error) {
	answer, _, err := b.Describe(ctx, ReadOptions{})
	if err != nil {
		return "", err
	}
	keys, err := b.OwnKeys(ctx, answer)
	if err != nil {
		return "", err
	}
	return modeltext.PromptFor(answer.Job, keys, modeltext.FaceOf(ctx), b.name, answer.GetHead().GetSettings()), nil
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
// It also runs the MemoryTools. An input may differ from the schema where it has only one meaning, as "5" for 5.
// A text has at most 28,000 bytes, and says how to get the rest.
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

type toolFunc func(ctx context.Context, box toolbox, schema, input []byte) (*Observation, error)

// constant: the function of each tool that package tooldef defines.
var toolFuncs = map[string]toolFunc{
	"bb_list":         typed(bbList),
	"bb_read":         typed(bbRead),
	"bb_write":        typed(bbWrite),
	"bb_append":       typed(bbAppend),
	"bb_search":       typed(bbSearch),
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
func use(ctx context.Context, box toolbox, name string, input []byte) (seen *Observation, err error) {
	defer func() {
		if seen != nil {
			seen.Text = modeltext.Clip(name, seen.Text)
		}
	}()
	if err := box.b.checkToolsInScope(ctx); err != nil {
		return nil, err
	}
	box.tool = name
	seen, err = box.run(ctx, name, input)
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

func (t toolbox) run(ctx context.Context, name string, input []byte) (*Observation, error) {
	name, input, err := tooldef.Translate(name, input)
	if err != nil {
		return nil, untranslatable(err)
	}
	var known []string
	for _, d := range tooldef.All(0) {
		if known = append(known, d.Name); d.Name == name {
			return toolFuncs[name](ctx, t, d.Schema, input)
		}
	}
	return badInput(fmt.Sprintf("no tool is called %.64q; there are %s", name, strings.Join(known, ", "))), nil
}

func badInput(text string) *Observation { return &Observation{Outcome: "bad_request", Text: text} }

// typed reads the input of a tool into its struct.
func typed[T any](run func(context.Context, toolbox, T) (*Observation, error)) toolFunc {
	return func(ctx context.Context, box toolbox, schema, input []byte) (*Observation, error) {
		var in T
		if err := tooldef.Decode(schema, input, &in); err != nil {
			return badInput(err.Error()), nil
		}
		return run(ctx, box, in)
	}
}

type listInput struct {
	Prefix, After string
	Limit         int
}

type readInput struct {
	Key        string
	Trace      bool
	FromLine   uint64 `json:"from_line"`
	ToLine     uint64 `json:"to_line"`
	FromByte   uint64 `json:"from_byte"`
	ToByte     uint64 `json:"to_byte"`
	LimitBytes int    `json:"limit_bytes"`
}

// writeInput has the arguments of bb_write and bb_append. Each schema admits only its own.
type writeInput struct {
	Key, Content, Summary, Source string
	Cites                         []string
	Generation                    uint64
	ExpectedVersion               uint64 `json:"expected_version"`
	ForClaim                      string `json:"for_claim"`
}

// The pages of bb_list and bb_read, and how much of an item's task comes with a later version of it.
const (
	listedKeys = 200
	readBytes  = 16 << 10
	taskBytes  = 1 << 10
)

// searchInstead ends an answer that would lead a model through many pages.
const searchInstead = "\nTo find something without reading all of this, call bb_search."

func bbList(ctx context.Context, box toolbox, in listInput) (*Observation, error) {
	// The guide shows keys as patterns, so a model writes findings/* for the prefix findings/.
	if above := strings.TrimRight(in.Prefix, "*"); above == "" || strings.HasSuffix(above, "/") {
		in.Prefix = above
	}
	text, err := modeltext.Fit(cmp.Or(in.Limit, listedKeys), 1, func(limit int) (string, error) {
		answer, _, err := box.b.list(ctx, &wirepb.ListQuery{Prefix: &in.Prefix, After: in.After, Limit: uint32(limit),
			Text: true, Nonce: randomHex(8)}, box.reading())
		var entries uint64
		for _, item := range answer.GetItems() {
			entries += max(item.Count, 1)
		}
		if entries >= listedKeys || in.Limit == 0 && answer.GetNext() != "" {
			return answer.GetText() + searchInstead, err
		}
		return answer.GetText(), err
	})
	if err != nil {
		return nil, err
	}
	return &Observation{Outcome: "ok", Text: text}, nil
}

func bbRead(ctx context.Context, box toolbox, in readInput) (*Observation, error) {
	switch {
	case in.Trace:
		return readTrace(ctx, box, in)
	case strings.HasPrefix(in.Key, "msg:"):
		return readMessage(ctx, box, in)
	}
	return readContent(ctx, box, in)
}

func readContent(ctx context.Context, box toolbox, in readInput) (*Observation, error) {
	var answer *wirepb.ContentAnswer
	var shown Read
	plainKey := !strings.ContainsAny(in.Key, "@:")
	item := func() itemRecord { return box.item(ctx, in.Key) }
	if plainKey && in.FromLine <= 1 && in.FromByte == 0 && box.b.c.node == nil { // inside a node there is no round trip to save
		item = concurrent.Start(item)
		defer item()
	}
	aboutItem := sync.OnceValue(func() string {
		record := item()
		if record.err == nil && record.rev < shown.Rev { // it may not know of the version that is shown
			record = box.item(ctx, in.Key)
		}
		return box.aboutItem(ctx, in.Key, record.lease, answer.Version)
	})
	text, err := modeltext.Fit(min(cmp.Or(in.LimitBytes, readBytes), modeltext.MaxAnswer), 1, func(limit int) (_ string, err error) {
		answer, shown, err = box.b.Content(ctx, &wirepb.ContentQuery{Key: in.Key, FromLine: in.FromLine, ToLine: in.ToLine,
			FromByte: in.FromByte, ToByte: in.ToByte, LimitBytes: uint32(limit), Nonce: randomHex(8), Itemized: true}, box.reading())
		page := answer.GetText() + reasonsOfPage(answer)
		if answer.GetExists() && answer.From == 0 && plainKey {
			page += aboutItem()
		}
		if answer.GetTruncated() && answer.Count > 1 {
			page += searchInstead
		}
		return page, err
	})
	if err != nil {
		return nil, err
	}
	seen := &Observation{Outcome: "ok", Text: text, Version: answer.GetVersion()}
	if answer.GetExists() {
		key, _, _ := strings.Cut(in.Key, "@")
		seen.Ref = fmt.Sprintf("%s@%d", key, answer.GetVersion())
	}
	return seen, nil
}

// reasonsOfPage says why the versions that a page shows were invalidated.
func reasonsOfPage(page *wirepb.ContentAnswer) string {
	isOnOtherPage := func(m *boardpb.Mark) bool {
		version, _ := strconv.ParseUint(m.Ref[strings.LastIndexByte(m.Ref, '@')+1:], 10, 64)
		return page.LastVersion > 0 && (version < page.FirstVersion || version > page.LastVersion)
	}
	return modeltext.Reasons(slices.DeleteFunc(slices.Clone(page.GetMarks()), isOnOtherPage)...)
}

// itemRecord is what the board knew of an item at a rev.
type itemRecord struct {
	lease *boardpb.Lease // nil: the key is no item
	rev   uint64
	err   error // the board refuses the question outside the namespaces of items
}

func (t toolbox) item(ctx context.Context, key string) itemRecord {
	page, at, err := t.b.Leases(ctx, &wirepb.LeasesQuery{Pattern: key, Limit: 1, States: []boardpb.LeaseState{boardpb.LeaseState_LEASE_STATE_DONE,
		boardpb.LeaseState_LEASE_STATE_HELD, boardpb.LeaseState_LEASE_STATE_FREE, boardpb.LeaseState_LEASE_STATE_PARKED}}, ReadOptions{})
	if len(page.GetLeases()) == 0 {
		return itemRecord{rev: at.Rev, err: err}
	}
	return itemRecord{lease: page.Leases[0].Lease, rev: at.Rev}
}

// aboutItem tells what the newest version of an item hides: its task, once a result or a draft has replaced that,
// and where its result is. It is "" for any other key.
func (t toolbox) aboutItem(ctx context.Context, key string, l *boardpb.Lease, shown uint64) (text string) {
	if l == nil {
		return ""
	}
	if l.State == boardpb.LeaseState_LEASE_STATE_DONE {
		text = fmt.Sprintf("\nThis item is done by %s, result: %s.", l.Owner, cmp.Or(l.ResultRef, "none"))
		if len(l.Previous) > 0 && l.Previous[0].InputRef != "" {
			text += fmt.Sprintf(" That was made from the task %s. The task was then edited to %s@%d, which nobody has worked on.",
				l.Previous[0].InputRef, key, l.PostedVersion)
		}
	}
	if l.PostedVersion == 0 || l.PostedVersion >= shown {
		return text
	}
	ref := fmt.Sprintf("%s@%d", key, l.PostedVersion)
	task, _, err := t.b.Content(ctx, &wirepb.ContentQuery{Key: ref, LimitBytes: taskBytes, Nonce: randomHex(8)}, t.reading())
	if err != nil {
		return text + "\nIts task could not be read. To try again, call bb_read with key " + ref
	}
	return text + "\nIts task was posted as " + ref + ":\n" + task.Text
}

func bbWrite(ctx context.Context, box toolbox, in writeInput) (*Observation, error) {
	r, err := box.w.Set(ctx, in.Key, jsonString(in.Content), SetOptions{IfVersion: in.ExpectedVersion, Summary: in.Summary,
		Cites: in.Cites, Source: in.Source, Generation: in.Generation})
	seen, err := box.written(ctx, r, in.Summary, err)
	if err == nil && seen.Outcome == "ok" {
		seen.Text += box.uncited(ctx, modeltext.Written{Text: in.text(), Cites: in.Cites, Own: in.Key,
			Mend: fmt.Sprintf("call bb_write again with expected_version %d", seen.Version)})
	}
	return seen, err
}

func bbAppend(ctx context.Context, box toolbox, in writeInput) (*Observation, error) {
	opts := AppendOptions{Summary: in.Summary, Cites: in.Cites, Source: in.Source, Generation: in.Generation, Unique: true}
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
	r, err := box.w.append(ctx, in.Key, jsonString(in.Content), opts)
	// The board compares only the content. But "Approved." is another finding under another summary.
	if r.GetDuplicateOf() != "" && box.repeated(ctx, r).GetSummary() != in.Summary {
		opts.Unique = false
		r, err = box.w.append(WithIdempotencyKey(ctx, keynames.NextSubkey(stringFrom(ctx, identityKey))), in.Key, jsonString(in.Content), opts)
	}
	if r.GetLate() {
		said += "; your claim has ended, so stop working on it"
	}
	seen, err := box.written(ctx, r, said, err)
	if err == nil && seen.Outcome == "ok" {
		seen.Text += box.uncitedInItem(ctx, in, r)
	}
	return seen, err
}

// repeated returns the entry that a duplicate has repeated, or nil if that cannot be read.
func (t toolbox) repeated(ctx context.Context, duplicate *boardpb.Result) *boardpb.Entry {
	// It is the newest version below the next one.
	page, _, _ := t.b.History(ctx, duplicate.Key, 1, duplicate.Version+1, ReadOptions{})
	if len(page.GetEntries()) == 0 {
		return nil
	}
	return page.Entries[0]
}

// written tells what became of a write, and the reference to hand over instead of the content.
func (t toolbox) written(ctx context.Context, r *boardpb.Result, summary string, err error) (*Observation, error) {
	r, err = SplitOutcome(r, err)
	switch ref := fmt.Sprintf("%s@%d", r.GetKey(), r.GetVersion()); {
	case err != nil:
		return nil, err
	case r.GetDuplicateOf() != "":
		return &Observation{Outcome: "ok", Text: "nothing was added: an equal item is there, " + r.DuplicateOf, Ref: r.DuplicateOf, Version: r.Version}, nil
	case r.GetOutcome() == boardpb.Outcome_OUTCOME_OK:
		if warning := marktext.CitationWarning(r); warning != "" {
			summary += "\nWarning: " + warning + modeltext.Reasons(r.Mark)
		}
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
