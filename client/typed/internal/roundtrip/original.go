package roundtrip

import (
	"encoding/json"
	"reflect"
	"unicode/utf8"
)

// remembering is a value that has the JSON from which it was decoded, as the answers in the SDKs of OpenAI and Anthropic do.
// Encoding such a value anew garbles its unions, such as the arguments of a tool call.
type remembering interface{ RawJSON() string }

// Original returns the JSON from which a value was decoded. It returns nil if the value does not have it, or has changed since.
func Original[T any](value T) []byte {
	source, remembers := any(value).(remembering)
	if !remembers || reflect.ValueOf(value).IsZero() {
		return nil
	}
	text := []byte(source.RawJSON())
	var decoded T
	if !utf8.Valid(text) || json.Unmarshal(text, &decoded) != nil {
		return nil
	}
	if !sameEncoding(reflect.ValueOf(&value), reflect.ValueOf(&decoded)) {
		return nil
	}
	return text
}
