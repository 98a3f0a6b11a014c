package tooldef

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"raftboard/internal/jsonscan"
)

// largestWhole is the largest whole number that every JSON library reads exactly.
const largestWhole = 1<<53 - 1

// schema is the part of JSON Schema that Decode checks. It leaves the length and syntax of a text to the board,
// whose refusal is more exact.
type schema struct {
	Type, Description             string
	Enum                          []string
	Minimum, Maximum              *float64
	MinLength, MinItems, MaxItems int
	Items                         *schema
	Properties                    map[string]*schema
	Required                      []string
}

// parseSchema panics on a broken schema, which is a mistake in a tool's definition.
func parseSchema(text []byte) *schema {
	var s schema
	if err := json.Unmarshal(text, &s); err != nil {
		panic(err)
	}
	return &s
}

// Decode checks a model's input against a tool's schema, and stores it in a struct. It forgives mistakes that have only
// one meaning: it reads "5" as 5, and a single value as a list of one. An optional argument counts as left out if its
// value is blank and does not fit the schema, such as "" for a number (see isFiller).
// The error is a sentence for the model.
func Decode(schemaText, input []byte, into any) error {
	var raw json.RawMessage
	switch err := json.Unmarshal(input, &raw); {
	case !utf8.Valid(input): // decoding would put other characters in its place
		return errors.New("the input is not UTF-8")
	case err != nil:
		return errors.New("the input is no JSON object: " + err.Error())
	case jsonscan.HasLoneSurrogate(input):
		return errors.New("the input contains half of a surrogate pair")
	case string(raw) == "null":
		raw = []byte("{}")
	}
	exact, err := parseSchema(schemaText).convert("", raw)
	if err == nil {
		err = json.Unmarshal(exact, into)
	}
	if err != nil {
		return errors.New("the input does not fit the tool's schema: " + jsonscan.DescribeError(err))
	}
	return nil
}

// Blank reports a value that a model sends for an argument which it must fill in and does not need.
func Blank(raw json.RawMessage) bool {
	var value any
	return json.Unmarshal(raw, &value) != nil || blank(value)
}

func blank(value any) bool {
	switch v := value.(type) {
	case []any:
		return !slices.ContainsFunc(v, func(item any) bool { return !blank(item) })
	case map[string]any:
		return len(v) == 0
	}
	return value == nil || slices.Contains([]any{"", "0", 0.0, false}, value)
}

// convert returns a value in the type of its schema. The name is that of the argument, or "" for the whole input.
func (s *schema) convert(name string, raw json.RawMessage) (json.RawMessage, error) {
	var text string // the content of raw if that is a JSON string, and otherwise ""
	isText := raw[0] == '"' && json.Unmarshal(raw, &text) == nil
	inner := []byte(strings.TrimSpace(text))
	if isText && s.Type != "string" && isJSONOfKind(inner, s.Type) { // a value that the model has put into quotes
		raw, isText = inner, false
		if values, _ := jsonscan.Measure(raw); values > jsonscan.MaxToolValues { // nobody has counted within the quotes
			return nil, fmt.Errorf("%s has too many values: %d, where at most %d are taken", cmp.Or(name, "it"), values, jsonscan.MaxToolValues)
		}
	}
	switch kind := kindOf(raw); {
	case s.Type == "string" && isText:
		return s.convertText(name, text, raw)
	case s.Type == "string" && kind == "number":
		return s.convertText(name, string(raw), []byte(`"`+string(raw)+`"`))
	case (s.Type == "integer" || s.Type == "number") && kind == "number":
		return s.convertNumber(name, string(raw))
	case (s.Type == "integer" || s.Type == "number") && isText:
		return s.convertNumber(name, string(inner))
	case s.Type == "boolean" && isText && isBooleanWord(inner):
		return bytes.ToLower(inner), nil
	case s.Type == "array" && kind == "array":
		return s.convertList(name, raw)
	// A single value becomes a list of one. A text with a comma or white space does not, because it could mean several items.
	case s.Type == "array" && kind == s.Items.Type && !strings.ContainsAny(text, ", \t\n"):
		return s.convertList(name, slices.Concat([]byte("["), raw, []byte("]")))
	case s.Type == "object" && kind == "object" && s.Properties != nil:
		return s.convertObject(name, raw)
	case s.Type == kind:
		return raw, nil
	default:
		wanted := map[string]string{"string": "a string", "integer": "a whole number", "number": "a number",
			"boolean": "true or false", "array": "an array", "object": "an object"}
		return nil, fmt.Errorf("%s has a JSON %s in place of %s", cmp.Or(name, "it"), kind, wanted[s.Type])
	}
}

func isJSONOfKind(text []byte, kind string) bool {
	return json.Valid(text) && !jsonscan.HasLoneSurrogate(text) && kindOf(text) == kind
}

func isBooleanWord(text []byte) bool {
	return bytes.EqualFold(text, []byte("true")) || bytes.EqualFold(text, []byte("false"))
}

func kindOf(raw []byte) string {
	return cmp.Or(map[byte]string{'"': "string", '[': "array", '{': "object", 't': "boolean", 'f': "boolean", 'n': "null"}[raw[0]], "number")
}

func (s *schema) convertText(name, text string, raw json.RawMessage) (json.RawMessage, error) {
	switch word := strings.ToLower(strings.TrimSpace(text)); {
	case slices.Contains(s.Enum, word):
		return json.Marshal(word)
	case s.Enum != nil:
		return nil, fmt.Errorf("%s is %.64q, and must be one of %s", name, text, strings.Join(s.Enum, ", "))
	case text == "" && s.MinLength > 0:
		return nil, fmt.Errorf("%s is empty", name)
	}
	return raw, nil
}

func (s *schema) convertNumber(name, text string) (json.RawMessage, error) {
	var n float64
	// A text that is no number may be a duration such as "2m". That is accepted for an argument in seconds.
	if text == "null" || json.Unmarshal([]byte(text), &n) != nil {
		d, err := time.ParseDuration(text)
		n = d.Seconds()
		if err != nil || !strings.Contains(s.Description, "seconds") {
			return nil, fmt.Errorf("%s is %.64q, and must be a number", name, text)
		}
	}
	plain := func(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
	switch {
	case s.Minimum != nil && n < *s.Minimum:
		return nil, fmt.Errorf("%s is %.64s, and must be at least %s", name, text, plain(*s.Minimum))
	case s.Maximum != nil && n > *s.Maximum:
		return nil, fmt.Errorf("%s is %.64s, and must be at most %s", name, text, plain(*s.Maximum))
	case s.Type == "integer" && (n != math.Trunc(n) || math.Abs(n) > largestWhole):
		return nil, fmt.Errorf("%s is %.64s, and must be a whole number up to %d", name, text, int64(largestWhole))
	case n == 0: // also -0, which no unsigned field takes
		return []byte("0"), nil
	}
	return []byte(plain(n)), nil
}

func (s *schema) convertList(name string, raw json.RawMessage) (json.RawMessage, error) {
	var items []json.RawMessage
	if err := json.Unmarshal(raw, &items); err != nil {
		return nil, err
	}
	switch n := len(items); {
	case n < s.MinItems:
		return nil, fmt.Errorf("%s needs at least %d items, and has %d", name, s.MinItems, n)
	case n > s.MaxItems && s.MaxItems > 0:
		return nil, fmt.Errorf("%s takes at most %d items, and has %d", name, s.MaxItems, n)
	}
	exact := make([][]byte, len(items))
	for i, item := range items {
		var err error
		if exact[i], err = s.Items.convert(fmt.Sprintf("%s[%d]", name, i), item); err != nil {
			return nil, err
		}
	}
	return slices.Concat([]byte("["), bytes.Join(exact, []byte(",")), []byte("]")), nil
}

// isFiller reports whether a model has sent this value only because it fills in every argument, needed or not.
// converted is what convert made of the value, or nil if the value does not fit the schema.
func (s *schema) isFiller(value, converted json.RawMessage) bool {
	switch {
	case converted == nil && s.Type == "string" && s.Enum == nil:
		// For free text, only "" is a filler. The model may really mean false or [], for example as an item's result, so
		// it must get an error rather than lose the value.
		return string(value) == `""`
	case converted == nil:
		return Blank(value)
	case s.Type != "array" || string(converted) == "[]": // a value that fits is kept, unless it is a list of blanks
		return false
	}
	// A list of blanks, such as [""], is a filler even if it fits the schema. But a list with "0" is kept, because "0" may be a
	// key.
	return Blank(converted) && !bytes.Contains(converted, []byte(`"0"`))
}

// convertObject joins the members itself, because json.Marshal would respell the data that a model stores.
func (s *schema) convertObject(name string, raw json.RawMessage) (json.RawMessage, error) {
	var given map[string]json.RawMessage
	if err := json.Unmarshal(raw, &given); err != nil {
		return nil, err
	}
	prefix := strings.TrimPrefix(name+".", ".") // empty for the whole input, which has no name
	exact := map[string][]byte{}
	for _, spelled := range slices.Sorted(maps.Keys(given)) {
		field, value := strings.ToLower(spelled), given[spelled]
		property := s.Properties[field]
		switch {
		case string(value) == "null", field == "wait_for_previous": // Gemini CLI adds that field, to order its own calls
			continue
		case property == nil:
			return nil, fmt.Errorf("unknown field %.64q; the fields are %s", prefix+spelled, strings.Join(slices.Sorted(maps.Keys(s.Properties)), ", "))
		case exact[field] != nil:
			return nil, fmt.Errorf("%s is given twice", prefix+field)
		}
		converted, err := property.convert(prefix+field, value)
		if !slices.Contains(s.Required, field) && property.isFiller(value, converted) {
			continue
		}
		if err != nil {
			return nil, err
		}
		exact[field] = slices.Concat([]byte(`"`+field+`":`), converted)
	}
	for _, field := range s.Required {
		if exact[field] == nil {
			return nil, fmt.Errorf("%s is missing", prefix+field)
		}
	}
	return slices.Concat([]byte("{"), bytes.Join(slices.Collect(maps.Values(exact)), []byte(",")), []byte("}")), nil
}
