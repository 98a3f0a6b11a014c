package httpapi

import (
	"fmt"
	"maps"
	"math"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"raftboard/gateway/meant"
)

// An input describes the struct that a route decodes its request into. Each field has one of these tags:
//
//	path:"key"         a wildcard of the path; {board} needs no field
//	query:"limit"      a parameter; only a slice may be repeated, and a bare ?raw means true
//	header:"If-Match"  a header
//	json:"ttl_ms"      a member of the body, which is an object; an empty body counts as {}
//	body:"value"       the whole body; a jsonform.Raw gets its bytes unchanged, and an io.Reader gets them unread
//
// A field may also have required:"true", enum:"one two" and doc:"A sentence.". With hidden:"true", neither the
// OpenAPI document nor a hint names a member. A field's type is a string,
// bool, number, millis or jsonform.Raw, or a pointer, slice, map or struct of these. A pointer tells
// an absent value from zero. The fields of an embedded struct count as the outer struct's own.
type input struct {
	path, query, header, members, body []field
}

type field struct {
	name     string
	index    []int
	typ      reflect.Type
	required bool
	hidden   bool
	enum     []string
	doc      string
	members  []field // of the struct that typ is or contains
}

func describeInput(t reflect.Type) *input {
	return &input{fieldsOf(t, "path"), fieldsOf(t, "query"), fieldsOf(t, "header"), fieldsOf(t, "json"), fieldsOf(t, "body")}
}

func fieldsOf(t reflect.Type, tag string) (fields []field) {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		return fieldsOf(t.Elem(), tag)
	case reflect.Struct:
		for _, f := range reflect.VisibleFields(t) {
			if name, _, _ := strings.Cut(f.Tag.Get(tag), ","); name != "" && name != "-" {
				fields = append(fields, field{name: name, index: f.Index, typ: f.Type, required: f.Tag.Get("required") == "true",
					hidden: f.Tag.Get("hidden") == "true", enum: strings.Fields(f.Tag.Get("enum")), doc: f.Tag.Get("doc"), members: fieldsOf(f.Type, "json")})
			}
		}
	}
	return fields
}

func indexOf(fields []field, name string) int {
	for i := range fields { // slices.IndexFunc would copy each field
		if fields[i].name == name {
			return i
		}
	}
	return -1
}

func (in *input) decode(q *request, into reflect.Value) error {
	for _, f := range in.path {
		if err := f.parse(f.name, q.pathValue(f.name), into.FieldByIndex(f.index)); err != nil {
			return err
		}
	}
	for _, f := range in.header {
		text, err := q.singleHeader(f.name)
		if err == nil && text != "" {
			err = f.parse(f.name, text, into.FieldByIndex(f.index))
		}
		if err != nil {
			return err
		}
	}
	// Refuse these headers on a write that cannot check them. Otherwise the write would happen whatever they say.
	for _, name := range []string{"If-Match", "If-None-Match"} {
		if q.endpoint.method != http.MethodGet && q.r.Header[name] != nil && indexOf(in.header, name) < 0 {
			return badRequest(name, "leave it out; to make a write depend on a key, use a guard of POST /txn", "this route cannot check %s", name)
		}
	}
	if err := in.decodeQuery(q.r.URL.RawQuery, into); err != nil {
		return err
	}
	return in.decodeBody(q, into)
}

func (in *input) decodeQuery(query string, into reflect.Value) error {
	values, err := url.ParseQuery(query)
	if err != nil {
		return badRequest("query", "percent-encode its values", "the query string is malformed: %.200v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		i := indexOf(in.query, name)
		if i < 0 {
			return unknownName("parameter", name, in.query, in.members, "send it in the JSON body")
		}
		f := &in.query[i]
		if len(values[name]) > 1 && f.typ.Kind() != reflect.Slice {
			return badRequest(name, "send it once", "the parameter %s is repeated", name)
		}
		for _, text := range values[name] {
			if err := f.parse(name, text, into.FieldByIndex(f.index)); err != nil {
				return err
			}
		}
	}
	for _, f := range in.query {
		if f.required && !values.Has(f.name) {
			return badRequest(f.name, "add ?"+f.name+"= to the URL", "the parameter %s is missing", f.name)
		}
	}
	return nil
}

// unknownName refuses a name that is not among the known fields. The misplaced fields belong in another
// part of the request. If the name is one of those, the text in move becomes the hint.
func unknownName(kind, name string, known, misplaced []field, move string) error {
	var names []string
	for _, f := range known {
		if !f.hidden {
			names = append(names, f.name)
		}
	}
	hint := "use one of: " + strings.Join(names, ", ")
	if near := slices.IndexFunc(names, func(ours string) bool { return meant.IsTypo(name, ours) }); near >= 0 {
		hint = "did you mean " + names[near] + "? " + hint
	}
	if indexOf(misplaced, name) >= 0 {
		hint = move
	} else if len(known) == 0 {
		hint = "leave it out, since this route takes none"
	}
	name = fmt.Sprintf("%.100s", name)
	return badRequest(name, hint, "the %s %q is unknown", kind, name)
}

// parse stores text in v, or appends it if v is a slice. name is what a refusal calls the field.
func (f *field) parse(name, text string, v reflect.Value) error {
	var valid bool
	switch {
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return f.parse(name, text, v.Elem())
	case v.Kind() == reflect.Slice:
		return f.parse(name, text, appendZero(v))
	case v.Kind() == reflect.String:
		if len(f.enum) > 0 && !slices.Contains(f.enum, text) {
			return badRequest(name, "use one of: "+strings.Join(f.enum, ", "), "%s cannot be %.40q", name, text)
		}
		v.SetString(text)
		return checkText(name, text)
	case v.Kind() == reflect.Bool:
		b, err := strconv.ParseBool(text)
		v.SetBool(b || text == "")
		valid = err == nil || text == ""
	case v.CanInt():
		n, err := strconv.ParseInt(text, 10, v.Type().Bits())
		v.SetInt(n)
		valid = err == nil
	case v.CanUint():
		n, err := strconv.ParseUint(text, 10, 64)
		v.SetUint(n)
		valid = err == nil && n <= maxUint(v.Type())
	default:
		n, err := strconv.ParseFloat(text, v.Type().Bits())
		v.SetFloat(n)
		valid = err == nil && !math.IsNaN(n) && !math.IsInf(n, 0)
	}
	if !valid {
		return wrongType(name, text, v.Type())
	}
	return nil
}

// appendZero lengthens a slice by one element, and returns that element.
func appendZero(slice reflect.Value) reflect.Value {
	slice.Grow(1)
	slice.SetLen(slice.Len() + 1)
	return slice.Index(slice.Len() - 1)
}

func maxUint(t reflect.Type) uint64 {
	if t == reflect.TypeFor[millis]() {
		return uint64(math.MaxInt64 / time.Millisecond)
	}
	return math.MaxUint64 >> (64 - t.Bits())
}

func wrongType(name, got string, t reflect.Type) error {
	want := "an object"
	switch zero := reflect.Zero(t); {
	case t.Kind() == reflect.String:
		want = "a string"
	case t.Kind() == reflect.Bool:
		want = "true or false"
	case t.Kind() == reflect.Slice:
		want = "an array"
	case strings.HasSuffix(name, "priority"):
		want = "a whole number from 0, which is claimed first, to 9"
	case zero.CanInt():
		want = fmt.Sprintf("a whole number of at most %d bits", t.Bits())
	case zero.CanUint():
		want = fmt.Sprintf("a whole number from 0 to %d", maxUint(t))
	case zero.CanFloat():
		want = "a number"
	}
	return badRequest(name, "send "+want, "%s must be %s, but it is `%.40s`", name, want, got)
}

func checkText(name, text string) error {
	if !utf8.ValidString(text) {
		return badRequest(name, "encode it as UTF-8", "%s is not valid UTF-8", name)
	}
	return nil
}
