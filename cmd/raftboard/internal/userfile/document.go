package userfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/jsonscan"
)

// Explain returns a better refusal than a parser's for a JSON document that is empty or has a common
// mistake. Otherwise it returns nil.
func Explain(name string, data []byte) error {
	if len(bytes.TrimSpace(data)) == 0 {
		return emptyDocument(name)
	}
	if _, at, why := board.CheckJSON(data); why != "" {
		if what, fix, line := Mistake(string(data), at); what != "" {
			return refuse(boardpb.Code_CODE_BAD_REQUEST, fix, "%s is not valid JSON: line %d has %s", Label(name), line, what)
		}
	}
	return nil
}

func emptyDocument(name string) error {
	return refuse(boardpb.Code_CODE_BAD_REQUEST, "check the command or editor that wrote it", "%s is empty, so nothing was changed", Label(name))
}

// Decode reads one JSON or YAML document into a struct with yaml tags, or into a yaml.Node. It refuses
// unknown fields with their line and with formHint.
func (r *Reader) Decode(name, formHint string, into any) error {
	data, err := r.Text(name)
	if err = cmp.Or(err, CheckText(Label(name), string(data))); err != nil {
		return err
	}
	// If the text stops being JSON at a slash, it is probably JSON with a comment. That is refused here, because YAML would take the
	// comment for a name.
	if _, at, _ := board.CheckJSON(data); bytes.HasPrefix(data[at:], []byte("/")) {
		if err := Explain(name, data); err != nil {
			return err
		}
	}
	if json.Valid(data) && jsonscan.HasLoneSurrogate(data) {
		return refuse(boardpb.Code_CODE_BAD_REQUEST, "write whole Unicode characters", "%s contains half of a surrogate pair", Label(name))
	}
	text := asYAML(data)
	count, err := countDocuments(text)
	if err == nil {
		if count == 0 {
			return emptyDocument(name)
		}
		dec := yaml.NewDecoder(bytes.NewReader(text))
		dec.KnownFields(true)
		if err = dec.Decode(into); err == nil {
			return nil
		}
	}
	// Keep the first line of the parser's error, without its prefix and the names of Go types.
	why := regexp.MustCompile(`^yaml: (unmarshal errors:\s*)?| in type \S+`).ReplaceAllString(err.Error(), "")
	why, _, _ = strings.Cut(why, "\n")
	why = regexp.MustCompile(`cannot unmarshal !!\w+ (.+) into bool$`).ReplaceAllString(why, "$1 must be true or false, without quotes")
	hint := cmp.Or(yamlHint(string(text)), formHint)
	return cmp.Or[error](Explain(name, data), refuse(boardpb.Code_CODE_BAD_REQUEST, hint, "%s: %s", Label(name), why))
}

// yamlHint names the slips that the parser's own errors leave unnamed.
func yamlHint(text string) string {
	for _, slip := range []struct{ pattern, hint string }{
		{"^```", "remove the Markdown code fence in line %d"},
		{`^ *\t`, "indent line %d with spaces, not tabs"},
		{`(^ *-?|:)\x{a0}`, "replace the no-break space in line %d with a plain space"},
	} {
		if at := regexp.MustCompile("(?m)" + slip.pattern).FindStringIndex(text); at != nil {
			return fmt.Sprintf(slip.hint, lineAt(text, at[0]))
		}
	}
	return ""
}

// countDocuments returns 0 for a stream without content, and refuses content after the first document,
// which the decoder would ignore.
func countDocuments(text []byte) (count int, err error) {
	dec := yaml.NewDecoder(bytes.NewReader(text))
	for first := true; ; first = false {
		var doc yaml.Node
		switch err := dec.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return count, nil
		case err != nil:
			return 0, err
		case doc.Content[0].ShortTag() == "!!null":
		case !first:
			return 0, errors.New("line " + strconv.Itoa(doc.Line) + ": a second document begins, but only one is allowed")
		default:
			count = 1
		}
	}
}

// asYAML respells valid JSON so that the YAML parser reads exactly what a JSON parser would, on the same
// lines. The YAML parser knows no surrogate pairs, and it is stricter about tabs, control characters and
// line breaks before a colon. Other input is returned as it is.
func asYAML(data []byte) []byte {
	if !json.Valid(data) {
		return data
	}
	data = bytes.ReplaceAll(data, []byte("\t"), []byte(" ")) // JSON has no literal tab in a string
	// A token is a string, with the colon that follows it if it is a member's name.
	return regexp.MustCompile(`"(?:[^"\\]|\\.)*"(?:\s*:)?`).ReplaceAllFunc(data, func(token []byte) []byte {
		end := bytes.LastIndexByte(token, '"') + 1
		var text string
		_ = json.Unmarshal(token[:end], &text) // the document is valid
		out := strconv.AppendQuote(nil, text)
		if space, isName := bytes.CutSuffix(token[end:], []byte(":")); isName {
			out = append(append(out, ": "...), space...)
		}
		return out
	})
}

// WriteYAML writes a JSON document as block YAML, with quotes only where they are needed.
func WriteYAML(w io.Writer, document []byte) error {
	var root yaml.Node
	if err := yaml.Unmarshal(asYAML(document), &root); err != nil {
		return err
	}
	var plain func(*yaml.Node)
	plain = func(n *yaml.Node) {
		if !strings.Contains(n.Value, "\n") { // a block scalar cannot hold every text
			n.Style = 0
		}
		for _, child := range n.Content {
			plain(child)
		}
	}
	plain(&root)
	enc := yaml.NewEncoder(w)
	enc.SetIndent(2)
	return cmp.Or(enc.Encode(&root), enc.Close())
}
