package jsonform

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	"raftboard/internal/jsonscan"
)

// badTxnForm refuses a txn with members that are not known, or of another type.
func badTxnForm(format string, args ...any) *boardpb.Result {
	return hint.Set(badRequest(fmt.Sprintf(format, args...), ""), hint.New("{txn-help} lists the operations and their members"))
}

// MaxTxnDepth is the deepest nesting of a value on the board, plus the levels that a txn wraps
// around it.
const MaxTxnDepth = 64 + 8

// decodeStrict reads one JSON document into v. It refuses unknown or repeated members, and anything
// after the document.
func decodeStrict(raw []byte, v any) *boardpb.Result {
	if bad := noRepeats(raw); bad != nil {
		return bad
	}
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.DisallowUnknownFields()
	if err := dec.Decode(v); err != nil {
		return badTxnForm("the input: %s (near byte %d)", jsonscan.DescribeError(err), dec.InputOffset())
	}
	if _, err := dec.Token(); err != io.EOF {
		return badRequest(fmt.Sprintf("the input goes on after its end at byte %d",
			dec.InputOffset()), "")
	}
	if jsonscan.HasLoneSurrogate(raw) {
		return badRequest("the input contains half of a surrogate pair", "send whole Unicode characters")
	}
	return nil
}

// noRepeats walks the tokens. It refuses a member name that occurs twice in one object, and nesting
// beyond MaxTxnDepth.
func noRepeats(raw []byte) *boardpb.Result {
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.UseNumber()
	type level struct {
		names map[string]bool // nil: an array
		name  bool            // the next token of an object is a name
	}
	var stack []level
	for {
		token, err := dec.Token()
		if err == io.EOF && len(stack) == 0 {
			return nil
		}
		if err == io.EOF {
			return badRequest(fmt.Sprintf("the input ends at byte %d, with %d { or [ still open", len(raw), len(stack)), "")
		}
		if err != nil {
			return badRequest(fmt.Sprintf("the input is not JSON: %v (near byte %d)", err,
				dec.InputOffset()), "")
		}
		top := len(stack) - 1
		expectsName := top >= 0 && stack[top].names != nil && stack[top].name
		if s, is := token.(string); is && expectsName {
			if stack[top].names[s] {
				return badRequest(fmt.Sprintf("the member %q occurs twice (near byte %d)", s,
					dec.InputOffset()), "")
			}
			stack[top].names[s] = true
			stack[top].name = false
			continue
		}
		// The token begins, ends or is a value. After a whole value, an enclosing object expects a name again.
		switch token {
		case json.Delim('{'):
			stack = append(stack, level{names: map[string]bool{}, name: true})
		case json.Delim('['):
			stack = append(stack, level{})
		case json.Delim('}'), json.Delim(']'):
			stack = stack[:top]
			if top > 0 {
				stack[top-1].name = true
			}
		default:
			if top >= 0 {
				stack[top].name = true
			}
		}
		if len(stack) > MaxTxnDepth {
			return badRequest(fmt.Sprintf("the input is nested deeper than %d levels", MaxTxnDepth), "flatten the value, or store it as a JSON string")
		}
	}
}

func badRequest(message, hint string) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Message: message, Hint: hint}
}
