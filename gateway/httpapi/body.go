package httpapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strconv"
	"unicode/utf8"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/jsonscan"
)

// maxElements bounds an array or object that is decoded into Go values. No operation takes as many.
const maxElements = 100_000

// verbatim is a body that need not be JSON. Its handler checks it.
type verbatim []byte

// oneOrMore is a list of words. A single word may stand without the brackets.
type oneOrMore []string

func (in *input) streams() bool {
	return len(in.body) > 0 && in.body[0].typ == reflect.TypeFor[io.Reader]()
}

// decodeBody reads the body as JSON whatever its content type says, because `curl -d` calls it a
// form. Unlike encoding/json, it refuses repeated members, names in the wrong case and broken text.
func (in *input) decodeBody(q *request, into reflect.Value) error {
	r := q.r
	if coding := r.Header.Get("Content-Encoding"); coding != "" && coding != "identity" {
		return statusError{badRequest("Content-Encoding", "send it uncompressed", "the body is encoded as %.20q", coding), http.StatusUnsupportedMediaType}
	}
	if in.streams() {
		into.FieldByIndex(in.body[0].index).Set(reflect.ValueOf(r.Body))
		return nil
	}
	body, err := q.readBody()
	if err != nil {
		return err
	}
	trimmed := bytes.Trim(body, " \t\r\n")
	// in.body has the field that takes the whole body, if there is one. Otherwise in.members has a field for each JSON member.
	takesWhole := len(in.body) > 0
	switch {
	case takesWhole && in.body[0].typ == reflect.TypeFor[verbatim](): // its handler checks it
	case len(trimmed) > 0, takesWhole && isRaw(in.body[0].typ): // a raw JSON value is checked even if it is empty
		if err := checkJSON(body); err != nil {
			return err
		}
	case !takesWhole && len(in.members) == 0: // the body is empty, and the route takes none
		return nil
	default: // an empty body counts as an empty object
		trimmed = []byte("{}")
	}
	if !takesWhole {
		return decodeStruct("", trimmed, in.members, in.query, into)
	}
	f := &in.body[0]
	if isRaw(f.typ) {
		trimmed = body
	}
	return f.decodeJSON("", trimmed, into.FieldByIndex(f.index))
}

// readBody keeps what it has read, because the hint for a refused request may need the body again.
func (q *request) readBody() ([]byte, error) {
	if q.body == nil {
		body := make([]byte, max(q.r.ContentLength, 0)) // the gateway has bounded and measured it
		if _, err := io.ReadFull(q.r.Body, body); err != nil {
			return nil, badRequest("body", "send the request again", "the body could not be read: %v", err)
		}
		q.body = bytes.TrimPrefix(body, []byte("\uFEFF"))
	}
	return q.body, nil
}

func checkJSON(body []byte) error {
	if utf8.Valid(body) && jsonscan.Valid(body) {
		return nil
	}
	res := &boardpb.Result{Code: boardpb.Code_CODE_BAD_ENCODING, Field: "body", Hint: "encode it as UTF-8"}
	syntax, malformed := errors.AsType[*json.SyntaxError](json.Unmarshal(body, new(json.RawMessage)))
	switch {
	case len(body) == 0:
		res.Message, res.Hint = "the body is empty", "send a JSON value"
	case bytes.HasPrefix(body, []byte("\xff\xfe")) || bytes.HasPrefix(body, []byte("\xfe\xff")) || bytes.IndexByte(body[:min(2, len(body))], 0) >= 0:
		res.Message = "the body looks like UTF-16 or UTF-32"
	case malformed:
		read := body[:min(int(syntax.Offset), len(body))] // it ends with the wrong character
		_, size := utf8.DecodeLastRune(read)
		res.Offset = uint64(len(read) - size)
		res.Message = fmt.Sprintf("the body is not JSON at byte %d: %v", res.Offset, syntax)
		res.Hint = `send one JSON value; text needs double quotes, as in "text"`
	default: // the syntax is right, so some byte is not UTF-8
		for {
			c, size := utf8.DecodeRune(body[res.Offset:])
			if c == utf8.RuneError && size <= 1 {
				break
			}
			res.Offset += uint64(size)
		}
		res.Message = fmt.Sprintf("the body is not UTF-8 at byte %d", res.Offset)
	}
	return refuse(res)
}

func isRaw(t reflect.Type) bool { return t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8 }

// withUnits is a number that may also be written as a text with its unit.
type withUnits interface{ Set(text string) error }

func takesUnits(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[withUnits]())
}

// failsAlone is an element of a list whose refusal leaves the other elements standing.
type failsAlone interface{ refuse(error) }

// decodeJSON stores a valid JSON value in v. The path names it in a refusal, and is "" for the body.
func (f *field) decodeJSON(path string, raw []byte, v reflect.Value) error {
	switch kind := v.Kind(); {
	case isRaw(v.Type()):
		if path != "" { // a value that is kept must not keep the whole body in memory
			raw = bytes.Clone(raw)
		}
		v.SetBytes(raw)
		return nil
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return f.decodeJSON(path, raw, v.Elem())
	case kind == reflect.Struct:
		return decodeStruct(path, raw, f.members, nil, v)
	case kind == reflect.Slice && raw[0] == '[':
		v.Set(reflect.MakeSlice(v.Type(), 0, 0))
		return eachElement(path, raw, func(path, _ string, raw []byte) error {
			element := appendZero(v)
			err := f.decodeJSON(path, raw, element)
			if err != nil && element.Kind() == reflect.Struct {
				if alone, is := element.Addr().Interface().(failsAlone); is {
					alone.refuse(err)
					return nil
				}
			}
			return err
		})
	case v.Type() == reflect.TypeFor[oneOrMore]() && raw[0] == '"':
		return f.decodeJSON(path, raw, appendZero(v))
	case kind == reflect.Map && raw[0] == '{':
		v.Set(reflect.MakeMap(v.Type()))
		return eachElement(path, raw, func(path, name string, raw []byte) error {
			element := reflect.New(v.Type().Elem()).Elem()
			err := f.decodeJSON(path, raw, element)
			v.SetMapIndex(reflect.ValueOf(name), element)
			return err
		})
	case kind == reflect.String && raw[0] == '"':
		if jsonscan.HasLoneSurrogate(raw) {
			return badRequest(path, "send whole Unicode characters", "%s contains half of a surrogate pair", path)
		}
		return f.parse(path, unquote(raw), v)
	case takesUnits(v.Type()) && raw[0] == '"':
		var text string
		if err := cmp.Or(json.Unmarshal(raw, &text), v.Addr().Interface().(withUnits).Set(text)); err != nil {
			return badRequest(path, "send a number, or a text with its unit", "%s: %.200v", path, err)
		}
		return nil
	case kind == reflect.Bool && (raw[0] == 't' || raw[0] == 'f'), v.CanInt(), v.CanUint(), v.CanFloat():
		return f.parse(path, string(raw), v)
	}
	return wrongType(cmp.Or(path, "body"), string(raw), v.Type())
}

// decodeStruct stores an object in v. A null member counts as absent, except where any value may stand.
// parameters are those of the URL. They serve only the hint for a member that belongs there.
func decodeStruct(path string, raw []byte, members, parameters []field, v reflect.Value) error {
	if raw[0] != '{' {
		return wrongType(cmp.Or(path, "body"), string(raw), v.Type())
	}
	if isWholeBody := path == ""; isWholeBody {
		if err := checkWeight(raw, members); err != nil {
			return err
		}
	}
	given := make([]bool, len(members))
	err := eachElement(path, raw, func(path, name string, raw []byte) error {
		i := indexOf(members, name)
		if i < 0 {
			return unknownName("field", path, members, parameters, "send it as a parameter of the URL")
		}
		f := &members[i]
		if isNull := raw[0] == 'n'; isNull && !isRaw(f.typ) {
			return nil
		}
		given[i] = true
		err := f.decodeJSON(path, raw, v.FieldByIndex(f.index))
		if refused, is := errors.AsType[*client.Error](err); is && f.typ == reflect.TypeFor[countsByName]() {
			refused.Result.Hint += "; " + countsExample
		}
		return err
	})
	if err != nil {
		return err
	}
	for i, f := range members {
		if f.required && !given[i] {
			name := memberPath(path, f.name)
			return badRequest(name, "add it to the JSON body", "the field %s is missing", name)
		}
	}
	return nil
}

func memberPath(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// eachElement visits the members of a valid object, or the elements of a valid array.
func eachElement(path string, raw []byte, visit func(path, name string, raw []byte) error) error {
	seen, i := map[string]bool{}, 0
	for quoted, value := range jsonscan.Elements(raw) {
		if i == maxElements {
			return refuse(&boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Field: path, Limit: maxElements,
				Message: fmt.Sprintf("%s has more than %d elements", cmp.Or(path, "the body"), maxElements), Hint: "split it over several requests"})
		}
		var name, inner string
		if raw[0] == '[' {
			inner = path + "[" + strconv.Itoa(i) + "]"
		} else {
			name = unquote(quoted)
			inner = memberPath(path, name)
			if seen[name] {
				return badRequest(inner, "send it once", "the field %.100q is repeated", inner)
			}
			seen[name] = true
		}
		if err := visit(inner, name, value); err != nil {
			return err
		}
		i++
	}
	return nil
}

// unquote decodes a valid JSON string.
func unquote(quoted []byte) string {
	if bytes.IndexByte(quoted, '\\') < 0 && utf8.Valid(quoted) {
		return string(quoted[1 : len(quoted)-1])
	}
	var text string
	_ = json.Unmarshal(quoted, &text) // it is valid
	return text
}
