package jsonscan

import (
	"bytes"
	"encoding/json"
	"testing"
)

func FuzzElementsAreThoseThatTheStandardDecoderFinds(f *testing.F) {
	for _, text := range []string{`{}`, ` [ ] `, `[[],{},""]`, "{ \"a\" :\t1 ,\r\n\"\" : [ 2 , {\"b\":null} ] }\n",
		`{"a\"":"\\","\\\":,":"]}\\\\","c":-1e5}`, `["\u0022,",true]`} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		dec := json.NewDecoder(bytes.NewReader(text))
		first, _ := dec.Token()
		if _, isContainer := first.(json.Delim); !isContainer || !json.Valid(text) {
			return
		}
		for quoted, value := range Elements(text) {
			if first == json.Delim('{') {
				var name string
				if want, _ := dec.Token(); json.Unmarshal(quoted, &name) != nil || name != want {
					t.Fatalf("got the name %s, want %q", quoted, want)
				}
			}
			var want json.RawMessage
			if err := dec.Decode(&want); err != nil || !bytes.Equal(value, want) {
				t.Fatalf("got the value %s, want %s (%v)", value, want, err)
			}
		}
		if dec.More() {
			t.Error("elements are missing")
		}
	})
}

func TestAStringThatIsCutOffEndsWithTheText(t *testing.T) {
	for _, text := range []string{`"`, `"a\`, `"a\"`, `"\\\"`} {
		if got := closingQuote([]byte(text), 0); got != len(text) {
			t.Errorf("%s ends at %d", text, got)
		}
	}
}

func TestAnOutlineKeepsOnlyTheStringsThatAreNames(t *testing.T) {
	if got := Outline([]byte(`{"a" :"x\":","b":["y",1,{"c":":"}]}`)); string(got) != `{"a" :"","b":["",1,{"c":""}]}` {
		t.Errorf("got %s", got)
	}
}

func TestValidAgreesWithTheStandardLibraryAfterAnyChangeOfOneByte(t *testing.T) {
	const document = `{"a\\":["\"\u00e4\n/ä","\uD83d",-1.5,null],"":"\\\""} `
	for at := range len(document) {
		texts := []string{document[:at], document[at:], document[:at] + document[at+1:]}
		for c := range 256 {
			start := document[:at] + string([]byte{byte(c)})
			texts = append(texts, start+document[at:], start+document[at+1:])
		}
		for _, text := range texts {
			if got := Valid([]byte(text)); got != json.Valid([]byte(text)) {
				t.Fatalf("Valid(%q) is %t", text, got)
			}
		}
	}
}
