package jsonscan

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// DescribeError words a decoding error without the names of Go types, which the reader has never seen.
func DescribeError(err error) string {
	wrong, is := errors.AsType[*json.UnmarshalTypeError](err)
	switch {
	case errors.Is(err, io.EOF):
		return "it is empty"
	case errors.Is(err, io.ErrUnexpectedEOF):
		return "it ends in the middle of a JSON document"
	case !is:
		return strings.TrimPrefix(err.Error(), "json: ")
	}
	kinds := map[reflect.Kind]string{reflect.String: "a string", reflect.Slice: "an array", reflect.Bool: "true or false",
		reflect.Struct: "an object", reflect.Float64: "a number"}
	// The field is the last name in a path such as ops.1.needs.0, whose numbers are places in arrays.
	field := ""
	for part := range strings.SplitSeq(wrong.Field, ".") {
		if _, err := strconv.Atoi(part); err != nil {
			field = part
		}
	}
	wanted := cmp.Or(kinds[wrong.Type.Kind()], "a whole number within its range")
	return fmt.Sprintf("%s has a JSON %s in place of %s", cmp.Or(field, "it"), wrong.Value, wanted)
}

// HasLoneSurrogate finds an escape in valid JSON that encoding/json would turn into U+FFFD.
func HasLoneSurrogate(raw []byte) bool {
	// unitAt returns the UTF-16 code unit of the escape \uXXXX at raw[i], or 0 if no such escape is there.
	unitAt := func(i int) rune {
		if !bytes.HasPrefix(raw[i:], []byte(`\u`)) {
			return 0
		}
		n, _ := strconv.ParseUint(string(raw[i+2:i+6]), 16, 16) // the JSON is valid
		return rune(n)
	}
	for i := 0; i < len(raw); i++ {
		if raw[i] != '\\' {
			continue
		}
		if first := unitAt(i); utf16.IsSurrogate(first) {
			i += len(`\uXXXX`) // the other half of the pair must follow here
			if utf16.DecodeRune(first, unitAt(i)) == utf8.RuneError {
				return true
			}
		}
		i++ // skip the character after the backslash, which may be another backslash
	}
	return false
}
