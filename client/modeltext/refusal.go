package modeltext

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fence"
	"raftboard/internal/nextstep"
)

// Call is the tool call that was refused.
type Call struct {
	Tool        string
	Face        Face
	WithoutLoop bool                 // it was refused because the host gave it no loop (a session on the board)
	Namespaces  []*boardpb.Namespace // to list in the answer; optional
	Keys        []string             // the patterns to which the caller's credential is limited; optional
}

// Outcome is the name of a result's code or outcome, as a model sees it.
func Outcome(r *boardpb.Result) string {
	switch {
	case r.GetCode() != boardpb.Code_CODE_UNSPECIFIED:
		return strings.ToLower(strings.TrimPrefix(r.GetCode().String(), "CODE_"))
	case r.GetOutcome() == boardpb.Outcome_OUTCOME_CONFLICT && r.GetFile() == nil:
		return "version_conflict"
	}
	return strings.ToLower(strings.TrimPrefix(r.GetOutcome().String(), "OUTCOME_"))
}

// Refusal explains to a model any result that is not ok. The text ends with the tool to call next. If the answer is about files,
// its usual status line follows that.
func Refusal(call Call, r *boardpb.Result) string {
	message := r.GetMessage()
	foreign := r.GetReason() // text that others may have written, so it is quoted below
	// In these cases the board's message itself holds such text, so it is quoted, and a fixed sentence takes its place.
	switch {
	case r.GetField() == "hook" && r.GetCode() == boardpb.Code_CODE_FORBIDDEN: // a hook may quote a file
		message, foreign = "the operator's rules do not allow it", r.GetMessage()
	case len(r.GetOverlap()) > 0, r.GetField() == "expected" && len(r.GetMissing()) > 0,
		r.GetCode() == boardpb.Code_CODE_LIMIT_SCHEMA && r.GetKey() != "": // it lists keys of a phase, which agents name freely
		message, foreign = r.GetKey()+" was not changed", r.GetMessage()
	}
	text := strings.TrimSuffix(Outcome(r)+": "+fence.Line(message), ": ") + "."
	var details string
	if foreign != "" {
		details = Fence(foreign) + "\n"
	}
	if len(call.Namespaces) > 0 {
		details += keyTable(call.Namespaces, MaxPrompt, "")
	}
	details += limitRule(call.Keys)
	if details == "" {
		text += " "
	} else {
		text += "\n" + details
	}
	text += call.advice(r)
	if file := r.GetFile(); file.GetStatus() != nil {
		lastLine := file.GetText()[strings.LastIndexByte(file.GetText(), '\n')+1:]
		text += "\n" + lastLine
	}
	return text
}

// advice is the next step, within the tools that this model has.
func (c Call) advice(r *boardpb.Result) string {
	// wordTool names a tool as this model knows it. It also sets lacksTool if the advice names a tool that the model does not
	// have.
	lacksTool := false
	wordTool := func(tool string) string {
		// With the Go client, the host makes the claims, so the model has no tools for them.
		if c.Face == GoClient && slices.Contains([]string{"bb_claim", "bb_claims", "bb_finish", "bb_steer"}, tool) {
			lacksTool = true
		}
		if command, ofFiles := strings.CutPrefix(tool, "mem_"); ofFiles && c.Tool == memoryTool {
			return memoryTool + " (command " + command + ")"
		}
		return tool
	}
	advice := nextstep.Of(nextstep.Call{Verb: c.Tool}, r).Tool(wordTool)
	switch {
	case c.WithoutLoop:
		return "Your host runs this tool without a loop, so trying again cannot help. Tell your user; to change a file, call " +
			wordTool("mem_str_replace") + " or " + wordTool("mem_append")
	case lacksTool:
		return withoutClaimTools(r) + ". To find another key, call bb_list"
	}
	return advice
}

// withoutClaimTools explains a refusal about an item to a model whose host makes the claims.
func withoutClaimTools(r *boardpb.Result) string {
	switch field, ended := r.GetField(), r.GetYourLease().GetCause(); {
	case field == boardpb.FieldCancelled, ended == boardpb.EndedBy_ENDED_BY_CANCELLED, r.GetStatus() == boardpb.ItemStatus_ITEM_STATUS_CANCELLED:
		return "The item was cancelled, so do no more work on it"
	case ended == boardpb.EndedBy_ENDED_BY_TIME_LIMIT:
		return "Your attempt ran out of time, so do no more work on it"
	case field == boardpb.FieldAssigned:
		return "Leave it to the name that it is assigned to"
	}
	return "Only its holder writes it, with the generation that the host got with the claim"
}
