package mcpconfig

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/tailscale/hujson"

	"raftboard/cmd/raftboard/internal/userfile"
)

const whitespace = " \t\r\n"

// jsonSyntax is JSON with the extensions that a host accepts. A host ignores a file that uses any other extension, so a merge refuses
// such a file.
type jsonSyntax struct{ comments, trailingCommas bool }

func (jsonSyntax) format(document object) string { return encode(document, "", "  ") }

func (j jsonSyntax) parse(text string) (object, error) {
	if strings.Trim(text, whitespace) == "" {
		return object{}, nil
	}
	tree, err := hujson.Parse([]byte(text + "\n")) // the parser wants a line break after a last comment
	if err != nil {
		return nil, explainSyntax(text, err)
	}
	// Standardize overwrites comments and trailing commas with spaces. So each byte that differs from text belongs to one of those.
	standard, _ := hujson.Standardize([]byte(text + "\n"))
	comma := trailingCommas(&tree)
	for at := range len(text) {
		switch {
		case text[at] == standard[at]:
		case comma[at] && !j.trailingCommas:
			return nil, fmt.Errorf("line %d has a comma before a closing bracket, which the host does not accept", 1+strings.Count(text[:at], "\n"))
		case !comma[at] && !j.comments:
			return nil, fmt.Errorf("line %d has a comment, which the host does not accept", 1+strings.Count(text[:at], "\n"))
		}
	}
	value, _ := decodeJSON(standard)
	document, ok := value.(object)
	if !ok {
		return nil, errors.New("it does not hold a JSON object")
	}
	return document, nil
}

// explainSyntax rewords the parser's error. It keeps only the line and column, because the parser's words may quote a secret.
func explainSyntax(text string, err error) error {
	var line, column int
	if _, err := fmt.Sscanf(err.Error(), "hujson: line %d, column %d", &line, &column); err != nil {
		return errors.New("it is not valid JSON")
	}
	before := strings.Join(strings.SplitAfter(text+"\n", "\n")[:line-1], "")
	offset := min(len(before)+column-1, len(text))
	if slip, _, slipLine := userfile.Mistake(text, offset); slip != "" {
		return fmt.Errorf("it is not valid JSON, because line %d has %s", slipLine, slip)
	}
	return fmt.Errorf("it is not valid JSON at line %d, column %d", line, column)
}

// trailingCommas returns the offsets where a comma after the last value of an object or a list would stand.
func trailingCommas(tree *hujson.Value) map[int]bool {
	offsets := map[int]bool{}
	for v := range tree.All() {
		var last *hujson.Value
		if o, ok := v.Value.(*hujson.Object); ok && len(o.Members) > 0 {
			last = &o.Members[len(o.Members)-1].Value
		} else if a, ok := v.Value.(*hujson.Array); ok && len(a.Elements) > 0 {
			last = &a.Elements[len(a.Elements)-1]
		}
		if last != nil && last.AfterExtra != nil {
			offsets[last.EndOffset+len(last.AfterExtra)] = true
		}
	}
	return offsets
}

func decodeJSON(data []byte) (value any, err error) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	err = decoder.Decode(&value)
	return value, err
}

func (jsonSyntax) edit(text, newline string, old, want object) (string, error) {
	if strings.Trim(text, whitespace) == "" {
		text = "{}" + newline
	}
	tree, err := hujson.Parse([]byte(text + "\n"))
	if err != nil {
		return "", err
	}
	editor := jsonEditor{newline: newline, indent: "  "}
	if first := regexp.MustCompile(`(?m)^([ \t]+)"`).FindStringSubmatch(text); first != nil {
		editor.indent = first[1]
	}
	editor.set(&tree, "", old, want)
	return strings.TrimSuffix(tree.String(), "\n"), nil
}

// jsonEditor changes a syntax tree in the style of its file. A margin is the indentation of the line on which a value begins.
type jsonEditor struct{ newline, indent string }

// set changes v, whose decoded value is old, so that it decodes to want. It keeps the text of all that stays the same.
func (e jsonEditor) set(v *hujson.Value, margin string, old, want any) {
	if same(old, want) {
		return
	}
	switch node := v.Value.(type) {
	case *hujson.Object:
		if want, ok := want.(object); ok {
			e.setMembers(node, margin, old.(object), want)
			return
		}
	case *hujson.Array:
		if want, ok := want.([]any); ok {
			e.setElements(node, margin, old.([]any), want)
			return
		}
	}
	v.Value = e.value(want, margin)
}

func (e jsonEditor) setMembers(node *hujson.Object, margin string, old, want object) {
	inner := margin + e.indent
	var kept []hujson.ObjectMember
	var orphans hujson.Extra // the comments before removed members
	last := map[string]int{} // the last index of each name, because a host reads only the last member of a repeated name
	for i, member := range node.Members {
		last[member.Name.Value.(hujson.Literal).String()] = i
	}
	for i, member := range node.Members {
		name := member.Name.Value.(hujson.Literal).String()
		value, stays := want[name]
		if !stays {
			orphans = append(orphans, e.comments(member.Name.BeforeExtra)...)
			continue
		}
		if last[name] == i {
			e.set(&member.Value, inner, old[name], value)
		}
		member.Name.BeforeExtra = e.prependComments(orphans, member.Name.BeforeExtra)
		orphans = nil
		kept = append(kept, member)
	}
	node.AfterExtra = e.prependComments(orphans, node.AfterExtra)
	// If space or a comment followed the last value, hujson would write a trailing comma. So that text moves to the end of the object.
	if n := len(kept); n > 0 && len(kept[n-1].Value.AfterExtra) > 0 {
		node.AfterExtra = slices.Concat(kept[n-1].Value.AfterExtra, node.AfterExtra)
		kept[n-1].Value.AfterExtra = nil
	}
	// Add the new members, behind any comments at the end of the object.
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if _, found := last[name]; !found {
			kept = append(kept, hujson.ObjectMember{
				Name:  hujson.Value{BeforeExtra: append(e.comments(node.AfterExtra), e.newline+inner...), Value: hujson.String(name)},
				Value: hujson.Value{BeforeExtra: hujson.Extra(" "), Value: e.value(want[name], inner)}})
			node.AfterExtra = hujson.Extra(e.newline + margin)
		}
	}
	node.Members = kept
}

// setElements reuses the text of the elements that stay, with the comments before them.
func (e jsonEditor) setElements(node *hujson.Array, margin string, old, want []any) {
	inner := margin + e.indent
	var elements []hujson.Value
	for _, value := range want {
		element := hujson.Value{Value: e.value(value, inner)}
		if i := slices.IndexFunc(old, func(other any) bool { return same(other, value) }); i >= 0 {
			element = node.Elements[i]
		}
		elements = append(elements, hujson.Value{BeforeExtra: append(e.comments(element.BeforeExtra), e.newline+inner...), Value: element.Value})
	}
	node.Elements = elements
	node.AfterExtra = append(e.comments(node.AfterExtra), e.newline+margin...)
}

// comments returns the comments in extra, the text between two tokens, without the white space at the end. The caller must add a line
// break, or a line comment would swallow what follows.
func (jsonEditor) comments(extra hujson.Extra) hujson.Extra {
	return bytes.Clone(bytes.TrimRight(extra, whitespace))
}

// prependComments returns comments followed by extra, and makes sure that a line break ends the comments.
func (e jsonEditor) prependComments(comments, extra hujson.Extra) hujson.Extra {
	if len(comments) > 0 && !bytes.HasPrefix(extra, []byte(e.newline)) {
		comments = append(comments, e.newline...)
	}
	return slices.Concat(comments, extra)
}

func (e jsonEditor) value(value any, margin string) hujson.ValueTrimmed {
	return hujson.Literal(strings.ReplaceAll(encode(value, margin, e.indent), "\n", e.newline))
}
