package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// Two kinds of remembered result quote a user's text in their Field: that of a message with words that only look like markers,
// and the refusal of a key that a phase does not expect. The quote goes when an erasure clears the result's hash.

const (
	// FieldUncounted begins the Field that lists such words of a message.
	FieldUncounted = "uncounted"
	// FieldPhases is the only Field of the code limit_schema that is no key of a phase's data.
	FieldPhases = "phases"
)

// fieldWithoutQuote is a result's Field with ErasedText in the place of what it quotes.
func fieldWithoutQuote(k *boardpb.Kept) string {
	switch {
	case strings.HasPrefix(k.Field, FieldUncounted+" "):
		return FieldUncounted + " " + ErasedText
	case k.Code == boardpb.Code_CODE_LIMIT_SCHEMA && k.Field != FieldPhases:
		return ErasedText
	}
	return k.Field
}
