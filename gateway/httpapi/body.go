package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"unicode/utf8"

	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/caller"
	"raftboard/internal/jsonscan"
)

// verbatim is a body that need not be JSON. Its handler checks it.
type verbatim []byte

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
		return decodeObject(trimmed, in.members, in.query, into)
	}
	f := &in.body[0]
	if isRaw(f.typ) {
		into.FieldByIndex(f.index).SetBytes(body)
		return nil
	}
	return (&bodyDecoder{text: trimmed}).value(f, into.FieldByIndex(f.index))
}

// readBody keeps what it has read, because the hint for a refused request may need the body again.
func (q *request) readBody() ([]byte, error) {
	if q.body == nil {
		body, err := caller.BodyOf(q.r)
		if err != nil {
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
