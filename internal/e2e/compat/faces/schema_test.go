//go:build compat

package faces

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// at returns a member of decoded JSON at any depth, or the zero value.
func at[T any](v any, path ...string) T {
	for _, name := range path {
		object, _ := v.(map[string]any)
		v = object[name]
	}
	found, _ := v.(T)
	return found
}

type object = map[string]any

// resolve follows a reference within a document.
func resolve(document, v any) any {
	if ref := at[string](v, "$ref"); ref != "" {
		return at[any](document, strings.Split(ref, "/")[1:]...)
	}
	return v
}

// comparison finds the changes between two JSON schemas that break a program written against the old one. A new
// input must allow all that the old one did, and a new answer only what the old one did. Both may gain members.
type comparison struct {
	oldDocument, newDocument any
	answer                   bool
}

// breaks describes those changes. open holds the references that are being compared, since a schema may contain itself.
func (c comparison) breaks(where string, old, now any, open ...string) (found []string) {
	if ref := at[string](old, "$ref"); ref != "" {
		if slices.Contains(open, ref) {
			return nil
		}
		open = append(open, ref)
	}
	old, now = resolve(c.oldDocument, old), resolve(c.newDocument, now)
	if now == nil {
		return []string{where + " is gone"}
	}
	wide, narrow := c.order(old, now)
	if at[any](wide, "anyOf") != nil || at[any](narrow, "anyOf") != nil {
		for _, some := range choices(narrow) {
			if !slices.ContainsFunc(choices(wide), func(other any) bool {
				old, now := c.order(other, some) // which also turns wide and narrow back
				return len(c.breaks(where, old, now, open...)) == 0
			}) {
				found = append(found, fmt.Sprintf("%s has no match for %v", where, some))
			}
		}
		return found
	}
	for _, keyword := range narrowed(wide, narrow) {
		found = append(found, fmt.Sprintf("%s: %s was %v, and is %v", where, keyword, at[any](old, keyword), at[any](now, keyword)))
	}
	for name, member := range at[object](old, "properties") {
		found = append(found, c.breaks(where+"."+name, member, at[any](now, "properties", name), open...)...)
	}
	for _, keyword := range []string{"items", "additionalProperties"} {
		if part := at[object](old, keyword); part != nil && (c.answer || at[any](now, keyword) != nil) {
			found = append(found, c.breaks(where+"[]", part, at[any](now, keyword), open...)...)
		}
	}
	return found
}

// order tells which of two schemas must allow all that the other does.
func (c comparison) order(old, now any) (wide, narrow any) {
	if c.answer {
		return old, now
	}
	return now, old
}

func choices(schema any) []any {
	if list := at[[]any](schema, "anyOf"); list != nil {
		return list
	}
	return []any{schema}
}

func types(schema any) []any {
	switch named := at[any](schema, "type").(type) {
	case nil:
		return []any{"object", "array", "string", "number", "boolean", "null"}
	case []any:
		return named
	default:
		return []any{named}
	}
}

func containsAll(all, some []any) bool {
	return !slices.ContainsFunc(some, func(v any) bool { return !slices.Contains(all, v) })
}

// narrowed lists the keywords by which wide refuses something that narrow allows.
func narrowed(wide, narrow any) (keywords []string) {
	check := func(keyword string, holds bool) {
		if at[any](wide, keyword) != nil && !holds {
			keywords = append(keywords, keyword)
		}
	}
	allowed := types(wide)
	if slices.Contains(allowed, "number") {
		allowed = append(slices.Clip(allowed), "integer")
	}
	check("type", containsAll(allowed, types(narrow)))
	check("required", containsAll(at[[]any](narrow, "required"), at[[]any](wide, "required")))
	check("enum", at[any](narrow, "enum") != nil && containsAll(at[[]any](wide, "enum"), at[[]any](narrow, "enum")))
	check("pattern", at[string](wide, "pattern") == at[string](narrow, "pattern"))
	for _, bound := range []string{"imum", "Length", "Items"} {
		low, high := "min"+bound, "max"+bound
		check(low, at[any](narrow, low) != nil && at[float64](wide, low) <= at[float64](narrow, low))
		check(high, at[any](narrow, high) != nil && at[float64](wide, high) >= at[float64](narrow, high))
	}
	return keywords
}

func TestTheComparisonTellsABreakFromAnAddition(t *testing.T) {
	for _, c := range []struct {
		old, now      string
		input, answer bool // whether it breaks as that
	}{
		{`{"properties":{"a":{}}}`, `{"properties":{"a":{},"b":{}}}`, false, false},
		{`{"properties":{"a":{}}}`, `{"properties":{"b":{}}}`, true, true},
		{`{}`, `{"required":["a"]}`, true, false},
		{`{"required":["a"]}`, `{}`, false, true},
		{`{"type":"integer"}`, `{"type":"number"}`, false, true},
		{`{"type":"integer"}`, `{"anyOf":[{"type":"string"},{"type":"integer"}]}`, false, true},
		{`{"anyOf":[{"type":"string"},{"type":"integer"}]}`, `{"type":"integer"}`, true, false},
		{`{"items":{"enum":["a","b"]}}`, `{"items":{"enum":["a"]}}`, true, false},
		{`{"maxLength":9}`, `{"maxLength":8}`, true, false},
	} {
		var old, now any
		must(t, json.Unmarshal([]byte(c.old), &old))
		must(t, json.Unmarshal([]byte(c.now), &now))
		input, answer := comparison{}.breaks("", old, now), comparison{answer: true}.breaks("", old, now)
		if len(input) > 0 != c.input || len(answer) > 0 != c.answer {
			t.Errorf("from %s to %s, an input breaks by %q and an answer by %q", c.old, c.now, input, answer)
		}
	}
}
