//go:build medium || long

package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
)

func FuzzCursors(f *testing.F) {
	for _, seed := range []string{"", "0", "0.0", "b-ab12-7", "b-ab12-7.3", "b-ab12-7:facts/a-b.c@2", "-1", "a\n-1", "18446744073709551615", "1.4294967296"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if c, ok := parseEventCursor(text); ok {
			again, ok := parseEventCursor(c.String())
			if !ok || again != c || c.nextRev() == 0 || strings.ContainsAny(c.String(), "\r\n\x00") {
				t.Errorf("%q became %+v and then %+v", text, c, again)
			}
			if !c.passed(&boardpb.Event{Rev: c.number, Sub: c.sub}) || c.passed(&boardpb.Event{Rev: c.number + 1}) {
				t.Errorf("%q repeats or skips an event", text)
			}
		}
		if c, ok := parsePageCursor(text); ok {
			if again, ok := parsePageCursor(c.String()); !ok || again != c || c.number == 0 {
				t.Errorf("%q became %+v and then %+v", text, c, again)
			}
		}
	})
}

func FuzzConditions(f *testing.F) {
	for _, seed := range []string{"", "*", `"*"`, `"`, "0", "7", `W/"b-ab12-7"`, `"1", "2"`} {
		f.Add(seed, "", "", false)
		f.Add("", seed, "", false)
		f.Add("", "", seed, true)
	}
	f.Fuzz(func(t *testing.T, match, noneMatch, version string, hasVersion bool) {
		in, sent := conditional{IfMatch: match, IfNoneMatch: noneMatch}, match
		if hasVersion {
			in.IfVersion, sent = &version, match+version
		}
		c, err := in.parse()
		if err != nil {
			return
		}
		if noneMatch != "" && noneMatch != "*" {
			if c.anyVersion || c.number != 0 {
				t.Errorf("%+v lets a PUT replace a value: %+v", in, c)
			}
			return
		}
		if c.anyVersion != (sent == "*") || (c.source == "") != (in == conditional{}) {
			t.Errorf("%+v was weakened to %+v", in, c)
		}
		if match != "" && match != "*" {
			again, _ := parseETag(etag(c.incarnation, c.number))
			if listed, _ := listsETag("If-Match", match, again); !listed || c.number == 0 {
				t.Errorf("%q names %+v for a write, but not for a read", match, c)
			}
		}
	})
}

// FuzzBodies checks that a body which the strict decoder accepts means what it does to encoding/json.
func FuzzBodies(f *testing.F) {
	f.Add([]byte(`{"s":"\ud83d\ude00\\u","n":7,"list":[{"b":true,"raw":[1, null]},{"raw":null}],"map":{"a":-1.5}}`))
	type body struct {
		S    *string `json:"s"`
		N    uint32  `json:"n"`
		List []struct {
			B   bool            `json:"b"`
			Raw json.RawMessage `json:"raw"`
		} `json:"list"`
		Map map[string]float64 `json:"map"`
	}
	in := describeInput(reflect.TypeFor[body]())
	f.Fuzz(func(t *testing.T, raw []byte) {
		var got, want body
		if err := in.decodeBody(&request{r: httptest.NewRequest("POST", "/", bytes.NewReader(raw))}, reflect.ValueOf(&got).Elem()); err != nil {
			if resultOf(err).Code == boardpb.Code_CODE_INTERNAL {
				t.Error(err)
			}
			return
		}
		if raw = bytes.Trim(raw, "\uFEFF \t\r\n"); len(raw) > 0 && json.Unmarshal(raw, &want) != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}
