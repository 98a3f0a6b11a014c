package roundtrip

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"raftboard/internal/jsonscan"
)

// Mismatch describes a JSON object with a field that the Go struct lacks, while a field of that struct stays unset.
// Either alone is usual. Both together suggest that the struct has a wrong name for the field.
// A field whose tag has omitempty or omitzero is optional, and counts only if the mismatch is certain.
type Mismatch struct {
	Dropped  string // the name in the JSON
	Unset    string // the path of the Go field, such as .Messages.UserPrompt
	Certain  bool   // the names are nearly the same, or the whole value stays empty
	Misspelt bool   // the names are nearly the same
}

func (m *Mismatch) Error() string {
	text := fmt.Sprintf("the JSON field %.80q is dropped, and value%s stays unset; if they are the same, use an exported field with the tag json:%.80q",
		m.Dropped, m.Unset, m.Dropped)
	if !m.Certain {
		text += `; if the Go field is optional, add omitzero to its tag, as in json:",omitzero"`
	}
	return text
}

// Mismatched checks JSON that was decoded into a T. It prefers a certain mismatch, and returns nil if there is none.
func Mismatched[T any](text []byte) *Mismatch {
	var value any
	// The error can be ignored. The text is empty or valid, and the decoder goes on after a number that is too large.
	_ = json.Unmarshal(jsonscan.Outline(text), &value)
	return mismatchIn(value, reflect.TypeFor[T](), true)
}

// mismatchIn compares decoded JSON with a type. whole is true if the input holds no data outside value.
func mismatchIn(value any, t reflect.Type, whole bool) (found *Mismatch) {
	if t = pointedAt(t); decodesItself(t) {
		return nil
	}
	object, _ := value.(map[string]any)
	switch t.Kind() {
	case reflect.Struct:
		return mismatchInStruct(object, t, whole)
	case reflect.Map:
		for _, key := range slices.Sorted(maps.Keys(object)) {
			found = graver(found, mismatchIn(object[key], t.Elem(), false))
		}
	case reflect.Slice, reflect.Array:
		elements, _ := value.([]any)
		for _, element := range elements {
			found = graver(found, mismatchIn(element, t.Elem(), whole && len(elements) == 1))
		}
	}
	return found
}

func mismatchInStruct(object map[string]any, t reflect.Type, whole bool) (found *Mismatch) {
	fields := fieldsOf(t, nil)
	unset := slices.Clone(fields)
	var dropped []string
	for _, name := range slices.Sorted(maps.Keys(object)) {
		takes := func(f reflect.StructField) bool { return isDecoded(f) && strings.EqualFold(jsonName(f), name) }
		i := slices.IndexFunc(fields, takes)
		if i < 0 {
			dropped = append(dropped, name)
			continue
		}
		unset = slices.DeleteFunc(unset, takes)
		// If several fields match the name, only the decoder knows which of them it has filled.
		if slices.ContainsFunc(fields[i+1:], takes) {
			continue
		}
		if below := mismatchIn(object[name], fields[i].Type, whole && len(object) == 1); below != nil {
			below.Unset = "." + fields[i].Name + below.Unset
			found = graver(found, below)
		}
	}
	nothingFilled := whole && len(dropped) == len(object)
	for _, name := range dropped {
		for _, field := range unset {
			if strings.EqualFold(separators.Replace(name), separators.Replace(jsonName(field))) {
				return &Mismatch{Dropped: name, Unset: "." + field.Name, Certain: true, Misspelt: true}
			}
			if isDecoded(field) && (nothingFilled || !isOptional(field)) {
				found = graver(found, &Mismatch{Dropped: name, Unset: "." + field.Name, Certain: nothingFilled})
			}
		}
	}
	return found
}

var separators = strings.NewReplacer("_", "", "-", "") // constant: what two spellings of one name may differ by

// graver prefers a certain mismatch, and otherwise the first. Either may be nil.
func graver(first, second *Mismatch) *Mismatch {
	secondIsCertain := second != nil && second.Certain
	if first == nil || secondIsCertain && !first.Certain {
		return second
	}
	return first
}

// fieldsOf lists the fields of t, including those of embedded structs. outer holds the structs that embed t.
// It ends the recursion for a struct that embeds itself.
func fieldsOf(t reflect.Type, outer []reflect.Type) (fields []reflect.StructField) {
	if slices.Contains(outer, t) {
		return nil
	}
	for field := range t.Fields() {
		switch {
		case isLeftOut(field), isLock(field.Type), isProtobuf(t) && !field.IsExported(): // no input is meant for these
		case isEmbeddedStruct(field) && tagName(field) == "":
			fields = append(fields, fieldsOf(pointedAt(field.Type), append(outer, t))...)
		default:
			fields = append(fields, field)
		}
	}
	return fields
}

func isDecoded(field reflect.StructField) bool { return field.IsExported() || isEmbeddedStruct(field) }

func isOptional(field reflect.StructField) bool {
	options := strings.Split(field.Tag.Get("json"), ",")[1:]
	return slices.Contains(options, "omitempty") || slices.Contains(options, "omitzero")
}

func jsonName(field reflect.StructField) string { return cmp.Or(tagName(field), field.Name) }

func tagName(field reflect.StructField) string {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return name
}
