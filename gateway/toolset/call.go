package toolset

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftboard/client"
	"raftboard/client/modeltext"
	"raftboard/client/partway"
	"raftboard/client/tooldef"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/jsonscan"
)

// maxWait caps every wait, because several hosts (the programs that run a model) cut a call off after a minute.
const maxWait = 45 * time.Second

// Call runs any tool of the catalog by its name, as Tool.Call does.
func (c *Catalog) Call(ctx context.Context, a *Agent, name string, input []byte) (*client.Observation, error) {
	i := slices.IndexFunc(c.tools, func(t Tool) bool { return t.Name == name })
	if i < 0 {
		var known []string
		for _, t := range c.tools {
			known = append(known, t.Name)
		}
		return &client.Observation{Outcome: "bad_request",
			Text: fmt.Sprintf("bad_request: no tool is called %.64q; there are %s. Call one of them", name, strings.Join(known, ", "))}, nil
	}
	return c.tools[i].Call(ctx, a, input)
}

// Call runs the tool. As with client.Board.UseTool, a refusal that the model can act on is
// an Observation, and the error is for the host.
func (t Tool) Call(ctx context.Context, a *Agent, input []byte) (*client.Observation, error) {
	// Remove the caller's idempotency key from the context. Only one write of a call may carry it, and that write adds it itself.
	ctx = modeltext.WithFace(client.WithIdempotencyKey(partway.Track(ctx), ""), modeltext.Tools)
	if len(input) == 0 || string(input) == "null" {
		input = []byte("{}")
	}
	var seen *client.Observation
	ctx, err := a.underItem(ctx, t.Name, input)
	if err == nil {
		seen, err = t.run(ctx, a, input)
	}
	if refused, is := errors.AsType[*client.Error](err); is && !forHost(refused.Result) {
		seen, err = a.board().ToolRefusal(ctx, t.Name, refused.Result), nil
	} else if is {
		refused.Result = partway.Correct(ctx, refused.Result)
	}
	if seen != nil {
		seen.Text = modeltext.Clip(t.Name, seen.Text)
	}
	return seen, err
}

// CheckSize refuses the input of a tool, or a message around it, that has too many values to decode. A node calls it before
// anything else reads the input.
func CheckSize(input []byte) error {
	values, _ := jsonscan.Measure(input)
	if values <= jsonscan.MaxToolValues {
		return nil
	}
	return &client.Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Field: "body", Got: uint64(values), Limit: jsonscan.MaxToolValues,
		Message: fmt.Sprintf("the call has too many JSON values: %d, where at most %d are taken", values, jsonscan.MaxToolValues),
		Hint:    "split it over several calls"}}
}

// forHost reports whether a refusal is one that the model cannot act on. Such a refusal is about the cluster,
// the credential, the idempotency key, the code of a job, or the caller's loop (its session on the board).
func forHost(r *boardpb.Result) bool {
	switch r.Code {
	case boardpb.Code_CODE_UNAVAILABLE, boardpb.Code_CODE_READ_TIMEOUT, boardpb.Code_CODE_INTERNAL, boardpb.Code_CODE_UNAUTHENTICATED,
		boardpb.Code_CODE_EXPIRED_REQUEST, boardpb.Code_CODE_REQUEST_ID_REUSED:
		return true
	}
	refusesLoop := r.Loop != "" && r.Code != boardpb.Code_CODE_UNSPECIFIED && r.Key == ""
	return r.Field == "loop" || r.Field == leaseinfo.FieldUnclearStep || refusesLoop
}

// Explain words an error of Call for the model. It is for interfaces such as MCP, where no program
// of the user's would handle the error.
func Explain(name string, err error) *client.Observation {
	r := &boardpb.Result{Code: boardpb.Code_CODE_UNAVAILABLE, Proposed: boardpb.Proposed_PROPOSED_UNKNOWN, Message: "the call was interrupted"}
	if refused, is := errors.AsType[*client.Error](err); is {
		r = refused.Result
	}
	text := modeltext.Refusal(modeltext.Call{Tool: name, Face: modeltext.Tools}, r)
	if r.Code == boardpb.Code_CODE_BAD_REQUEST && r.Field == "loop" {
		text = "bad_request: this call needs to know which agent makes it. Ask your user to add the header Raftboard-Agent, " +
			"with a name that only you use, to this server's configuration. Once that is done, call " + name + " again"
	}
	return &client.Observation{Outcome: modeltext.Outcome(r), Text: text}
}

// Failed reports whether a call was refused. An empty queue, a wait that ends and a phase that is still at work
// do not count as failures, because some hosts tell a model to correct every call that fails.
func Failed(name string, seen *client.Observation) bool {
	phaseAtWork := name == "phase_read" && seen.Outcome == "not_ready"
	return seen.Outcome != "ok" && seen.Outcome != "timeout" && !phaseAtWork
}

// Waits reports whether a call asks to wait for others.
func Waits(name string, input []byte) bool {
	var in struct{ Wait json.RawMessage }
	meant, _, _ := tooldef.Translate(name, input) // the error does not matter: a bad input is refused at once, and so does not wait
	return meant == "mem_wait" || json.Unmarshal(input, &in) == nil && !tooldef.Blank(in.Wait)
}

func ok(format string, args ...any) (*client.Observation, error) {
	return &client.Observation{Outcome: "ok", Text: fmt.Sprintf(format, args...)}, nil
}

// answer is the text of a call that succeeded, or its error.
func answer(text string, err error) (*client.Observation, error) {
	if err != nil {
		return nil, err
	}
	return &client.Observation{Outcome: "ok", Text: text}, nil
}

func badInput(format string, args ...any) error {
	return &client.Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Message: fmt.Sprintf(format, args...)}}
}

// accepted turns every outcome but ok into an error, which Call words for the model.
func accepted(r *boardpb.Result, err error) (*boardpb.Result, error) {
	if err == nil && r.Outcome != boardpb.Outcome_OUTCOME_OK {
		err = &client.Error{Result: r}
	}
	return r, err
}
