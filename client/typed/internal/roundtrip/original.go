package roundtrip

import (
	"encoding/json"
	"reflect"
	"unicode/utf8"
)

// remembering is a value that keeps the JSON from which it was decoded, as the answers in the SDKs of OpenAI and Anthropic do.
// This file calls such a value an answer. Encoding an answer anew garbles its union types, such as the arguments of a tool call.
type remembering interface{ RawJSON() string }

// Original returns the JSON from which a value was decoded. It returns nil if the value does not have it, or has changed since.
func Original[T any](value T) []byte {
	source, remembers := any(value).(remembering)
	if !remembers || reflect.ValueOf(value).IsZero() || wrapsAnswer(reflect.TypeOf(value)) {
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

func isAnswer(t reflect.Type) bool {
	return reflect.PointerTo(pointedAt(t)).Implements(reflect.TypeFor[remembering]())
}

// wrapsAnswer reports whether t is a struct that embeds an answer. Its RawJSON then comes from that field, which may be nil.
func wrapsAnswer(t reflect.Type) bool {
	if t = pointedAt(t); t.Kind() != reflect.Struct {
		return false
	}
	for field := range t.Fields() {
		if field.Anonymous && isAnswer(field.Type) {
			return true
		}
	}
	return false
}

// garbled returns a Loss if an answer cannot be read back from what encoding/json makes of it, and otherwise nil.
func garbled(answer reflect.Value) *Loss {
	decoded := reflect.New(answer.Type())
	text, err := json.Marshal(receiver(answer).Interface())
	if err == nil {
		err = json.Unmarshal(text, decoded.Interface())
	}
	if err != nil || (walk{decoded: true}).compare(answer, decoded.Elem()) != nil {
		return &Loss{Problem: "cannot be read back once it is encoded anew; store its RawJSON() as a json.RawMessage, or only the fields that you need"}
	}
	return nil
}
