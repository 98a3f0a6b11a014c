package httpapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"unicode/utf8"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/jsonscan"
)

// maxElements bounds an array or object that is decoded into Go values. No operation takes as many.
const maxElements = 100_000

// oneOrMore is a list of words. A single word may stand without the brackets.
type oneOrMore []string

func isRaw(t reflect.Type) bool { return t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8 }

// withUnits is a number that may also be written as a text with its unit.
type withUnits interface{ Set(text string) error }

func takesUnits(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[withUnits]())
}

// failsAlone is an element of a list whose refusal leaves the other elements standing.
type failsAlone interface{ refuse(error) }

// A bodyDecoder stores a valid JSON text in Go values. It reads the text once, and raw values stay parts of it.
type bodyDecoder struct {
	text jsonscan.Cursor
	path []byte // names the next value in a refusal, and is empty for the body
}

// decodeObject stores a whole body in the struct v. parameters are those of the URL. They serve only the hint for a member that
// belongs there.
func decodeObject(body []byte, members, parameters []field, v reflect.Value) error {
	return (&bodyDecoder{text: body}).object(members, parameters, v)
}

// value stores the next value in v, which is the field f or a part of it.
func (d *bodyDecoder) value(f *field, v reflect.Value) error {
	switch kind, first := v.Kind(), d.text.Peek(); {
	case isRaw(v.Type()):
		v.SetBytes(d.text.Take())
		return nil
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return d.value(f, v.Elem())
	case kind == reflect.Struct:
		return d.object(f.members, nil, v)
	case kind == reflect.Slice && first == '[':
		return d.list(f, v)
	case kind == reflect.Map && first == '{':
		return d.mapping(f, v)
	case v.Type() == reflect.TypeFor[oneOrMore]() && first == '"':
		return d.value(f, appendZero(v))
	}
	return d.scalar(f, d.text.Take(), v)
}

func (d *bodyDecoder) scalar(f *field, raw []byte, v reflect.Value) error {
	var text string
	switch kind := v.Kind(); {
	case kind == reflect.String && raw[0] == '"':
		if jsonscan.HasLoneSurrogate(raw) {
			return badRequest(string(d.path), "send whole Unicode characters", "%s contains half of a surrogate pair", d.path)
		}
		text = unquote(raw)
	case raw[0] == '"' && takesUnits(v.Type()):
		if err := v.Addr().Interface().(withUnits).Set(unquote(raw)); err != nil {
			return badRequest(string(d.path), "send a number, or a text with its unit", "%s: %.200v", d.path, err)
		}
		return nil
	case kind == reflect.Bool && (raw[0] == 't' || raw[0] == 'f'), v.CanInt(), v.CanUint(), v.CanFloat():
		text = string(raw)
	default:
		return d.wrongType(raw, v)
	}
	if f.parse("", text, v) == nil {
		return nil
	}
	return f.parse(string(d.path), text, v) // only a refusal is worth a copy of the path
}

func (d *bodyDecoder) wrongType(raw []byte, v reflect.Value) error {
	return wrongType(cmp.Or(string(d.path), "body"), string(raw), v.Type())
}

// object stores an object in the struct v. A null member counts as absent, except where any value may stand.
func (d *bodyDecoder) object(members, parameters []field, v reflect.Value) error {
	if d.text.Peek() != '{' {
		return d.wrongType(d.text.Take(), v)
	}
	outer := len(d.path)
	if isWholeBody := outer == 0; isWholeBody {
		if err := checkWeight(d.text, members); err != nil {
			return err
		}
	}
	found := make([]struct{ named, given bool }, len(members))
	for quoted := range d.text.Elements() {
		name := unquoteBytes(quoted)
		d.enterMember(outer, name)
		i := indexOf(members, string(name))
		if i < 0 {
			return unknownName("field", string(d.path), members, parameters, "send it as a parameter of the URL")
		}
		if found[i].named {
			return d.repeated()
		}
		f := &members[i]
		isAbsent := d.text.Peek() == 'n' && !isRaw(f.typ)
		found[i].named, found[i].given = true, !isAbsent
		if isAbsent {
			d.text.Take()
			continue
		}
		if err := d.value(f, v.FieldByIndex(f.index)); err != nil {
			return f.withExample(err)
		}
	}
	for i := range members {
		if members[i].required && !found[i].given {
			d.enterMember(outer, []byte(members[i].name))
			return badRequest(string(d.path), "add it to the JSON body", "the field %s is missing", d.path)
		}
	}
	return nil
}

func (f *field) withExample(err error) error {
	if refused, is := errors.AsType[*client.Error](err); is && f.typ == reflect.TypeFor[countsByName]() {
		refused.Result.Hint += "; " + countsExample
	}
	return err
}

func (d *bodyDecoder) list(f *field, v reflect.Value) error {
	outer := len(d.path)
	v.Set(reflect.MakeSlice(v.Type(), 0, 0))
	for range d.text.Elements() {
		if v.Len() == maxElements {
			return tooManyElements(string(d.path[:outer]))
		}
		d.path = append(strconv.AppendInt(append(d.path[:outer], '['), int64(v.Len()), 10), ']')
		start, element := d.text, appendZero(v)
		err := d.value(f, element)
		if err == nil {
			continue
		}
		alone, mayFailAlone := element.Addr().Interface().(failsAlone)
		if !mayFailAlone {
			return err
		}
		alone.refuse(err)
		d.text = start
		d.text.Take()
	}
	return nil
}

func (d *bodyDecoder) mapping(f *field, v reflect.Value) error {
	outer := len(d.path)
	v.Set(reflect.MakeMap(v.Type()))
	for quoted := range d.text.Elements() {
		if v.Len() == maxElements {
			return tooManyElements(string(d.path[:outer]))
		}
		name := unquoteBytes(quoted)
		d.enterMember(outer, name)
		key, element := reflect.ValueOf(string(name)), reflect.New(v.Type().Elem()).Elem()
		if v.MapIndex(key).IsValid() {
			return d.repeated()
		}
		if err := d.value(f, element); err != nil {
			return err
		}
		v.SetMapIndex(key, element)
	}
	return nil
}

func tooManyElements(path string) error {
	return refuse(&boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Field: path, Limit: maxElements,
		Message: fmt.Sprintf("%s has more than %d elements", cmp.Or(path, "the body"), maxElements), Hint: "split it over several requests"})
}

// enterMember sets the path to a member of the object whose path has the length outer.
func (d *bodyDecoder) enterMember(outer int, name []byte) {
	d.path = d.path[:outer]
	if outer > 0 {
		d.path = append(d.path, '.')
	}
	d.path = append(d.path, name...)
}

func (d *bodyDecoder) repeated() error {
	return badRequest(string(d.path), "send it once", "the field %.100q is repeated", d.path)
}

// unquote decodes a valid JSON string.
func unquote(quoted []byte) string {
	if hasNothingToDecode(quoted) {
		return string(quoted[1 : len(quoted)-1])
	}
	var text string
	_ = json.Unmarshal(quoted, &text) // it is valid
	return text
}

// unquoteBytes is unquote without a copy, for text that is only compared.
func unquoteBytes(quoted []byte) []byte {
	if hasNothingToDecode(quoted) {
		return quoted[1 : len(quoted)-1]
	}
	return []byte(unquote(quoted))
}

func hasNothingToDecode(quoted []byte) bool {
	return bytes.IndexByte(quoted, '\\') < 0 && utf8.Valid(quoted)
}
