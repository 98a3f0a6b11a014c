package roundtrip_test

import (
	"encoding/json"
	"math"
	"math/big"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"raftboard/client/typed/internal/roundtrip"
)

// lossOf is the loss as text, or empty.
func lossOf[T any](t *testing.T, value T) string {
	t.Helper()
	var decoded T
	text, err := json.Marshal(value)
	if err == nil {
		err = json.Unmarshal(text, &decoded)
	}
	if err != nil {
		t.Fatal(err)
	}
	if loss := roundtrip.Compare(value, decoded); loss != nil {
		return loss.Error()
	}
	return ""
}

type page struct {
	Text  string
	Tags  []string `json:",omitempty"`
	words int
}

type secret string

func (secret) MarshalText() ([]byte, error) { return []byte("***"), nil }

// answer has the shape of the answers in the SDKs of OpenAI and Anthropic.
type answer struct {
	Text  string
	JSON  struct{ raw string } `json:"-"`
	union any
}

func (a *answer) UnmarshalJSON(text []byte) error {
	type plain answer
	a.JSON.raw, a.union = string(text), len(text)
	return json.Unmarshal(text, (*plain)(a))
}

func TestWhatComesBackRaisesNoAlarm(t *testing.T) {
	type guarded struct {
		sync.Mutex
		*time.Location `json:"-"`
		page
	}
	for name, loss := range map[string]string{
		"nil":                   lossOf[any](t, nil),
		"a nil map in an any":   lossOf(t, map[string]any{"a": map[string]any(nil)}),
		"plain JSON in an any":  lossOf[any](t, map[string]any{"a": []any{1.5, "b", nil, false}}),
		"large integers":        lossOf(t, []uint64{math.MaxUint64}),
		"big integers":          lossOf(t, new(big.Int).Lsh(big.NewInt(1), 200)),
		"bytes":                 lossOf(t, []byte{0xff, 0}),
		"times":                 lossOf(t, map[time.Time]time.Time{time.Now(): time.Now()}),
		"an embedded time":      lossOf(t, struct{ time.Time }{time.Now()}),
		"an address":            lossOf(t, netip.IPv6Loopback()),
		"raw JSON":              lossOf(t, json.RawMessage(`{ "a": 1 }`)),
		"a mutex":               lossOf(t, struct{ mu *sync.Mutex }{mu: &sync.Mutex{}}),
		"an empty list":         lossOf(t, page{Tags: []string{}}),
		"embedded structs":      lossOf(t, &guarded{page: page{Text: "a"}, Location: time.UTC}),
		"the answer of a model": lossOf(t, &answer{Text: "a", JSON: struct{ raw string }{"{}"}, union: 1}),
	} {
		if loss != "" {
			t.Errorf("%s: %s", name, loss)
		}
	}
}

func TestALossIsNamedWithItsPath(t *testing.T) {
	type event struct {
		time.Time
		Name string
	}
	type shadowing struct {
		page
		Text string
	}
	for want, loss := range map[string]string{
		"value[1].words is not exported":                   lossOf(t, []*page{nil, {words: 2}}),
		"value has the type int and comes back as float64": lossOf[any](t, 0),
		`value["id"] has the type int64`:                   lossOf(t, map[string]any{"id": int64(1<<53 + 1)}),
		"value[0] has the type roundtrip_test.page":        lossOf(t, []any{page{}}),
		"value.Text is not valid UTF-8":                    lossOf(t, answer{Text: "\xff"}),
		"value has a key that is not valid UTF-8":          lossOf(t, map[string]int{"\xff": 1}),
		"value comes back changed":                         lossOf(t, secret("hunter2")),
		"value.Name is left out":                           lossOf(t, event{time.Now(), "launch"}),
		"value.page.Text comes back changed":               lossOf(t, shadowing{page{Text: "a"}, "b"}),
	} {
		if !strings.HasPrefix(loss, want) || strings.Contains(loss, "hunter2") {
			t.Errorf("got %q, want %q", loss, want)
		}
	}
}

func TestAValueForAnotherReaderMayChangeItsTypes(t *testing.T) {
	if loss := roundtrip.Dropped(map[string]any{"n": 1, "page": page{Text: "a"}, "key": secret("hunter2")}); loss != nil {
		t.Error(loss)
	}
}

// Union cannot decode what encoding/json makes of its variant.
type Union struct {
	OfString string
	raw      string
}

func (u *Union) RawJSON() string { return u.raw }

func (u *Union) UnmarshalJSON(text []byte) error {
	u.raw = string(text)
	_ = json.Unmarshal(text, &u.OfString) // it may be another variant
	return nil
}

func TestAGarbledAnswerInsideAnotherValueIsALoss(t *testing.T) {
	if loss := roundtrip.Dropped([]Union{{"", "1"}, {"a", `"a"`}}); loss == nil || loss.Path != "[1]" {
		t.Errorf("got %v", loss)
	}
}

func TestAStructMayEmbedAnAnswerThatIsNil(t *testing.T) {
	value := struct {
		*Union
		Name string
	}{Name: "a"}
	if text, loss := roundtrip.Original(value), roundtrip.Dropped(value); text != nil || loss != nil {
		t.Errorf("got %s, %v", text, loss)
	}
}
