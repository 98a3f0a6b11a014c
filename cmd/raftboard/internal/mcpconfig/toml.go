package mcpconfig

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"

	"raftboard/cmd/raftboard/internal/userfile"
)

const (
	tomlSection = "mcp_servers"
	tomlHeader  = "[" + tomlSection + "." + serverName + "]"
)

// tomlSyntax is Codex's config.toml. It writes only the table of raftboard.
type tomlSyntax struct{}

func tomlEntry(document object) object {
	servers, _ := document[tomlSection].(object)
	entry, _ := servers[serverName].(object)
	return entry
}

func (tomlSyntax) format(document object) string {
	return tomlHeader + tomlLines(tomlEntry(document), "\n")
}

// tomlLines writes fields as assignments, with a line break before each. The fields that say where the server is come first.
func tomlLines(fields object, newline string) (text string) {
	names := slices.Sorted(maps.Keys(fields))
	first := strings.Fields("command args env_vars url bearer_token_env_var http_headers")
	rank := func(name string) int {
		if i := slices.Index(first, name); i >= 0 {
			return i
		}
		return len(first)
	}
	slices.SortStableFunc(names, func(a, b string) int { return rank(a) - rank(b) })
	for _, name := range names {
		table, isTable := fields[name].(object)
		if !isTable {
			text += newline + name + " = " + tomlValue(fields[name])
			continue
		}
		for _, key := range slices.Sorted(maps.Keys(table)) {
			text += newline + name + "." + tomlKey(key) + " = " + tomlValue(table[key])
		}
	}
	return text
}

func tomlKey(key string) string {
	if regexp.MustCompile(`^[\w-]+$`).MatchString(key) {
		return key
	}
	return encode(key, "", "")
}

func tomlValue(value any) string {
	var parts []string
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			parts = append(parts, tomlValue(element))
		}
		return "[" + strings.Join(parts, ",") + "]"
	case object:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			parts = append(parts, tomlKey(key)+" = "+tomlValue(value[key]))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return encode(value, "", "")
}

func (tomlSyntax) parse(text string) (object, error) {
	document := object{}
	err := toml.Unmarshal([]byte(text), &document)
	if located, ok := errors.AsType[*toml.DecodeError](err); ok {
		line, column := located.Position()
		if what := tomlMistake(text, line, column); what != "" {
			return nil, fmt.Errorf("it is not valid TOML at line %d, column %d, where it has %s", line, column, what)
		}
		return nil, fmt.Errorf("it is not valid TOML at line %d, column %d", line, column)
	} else if err != nil {
		return nil, errors.New("it is not valid TOML")
	}
	return document, nil
}

// tomlMistake names a common slip at a position. The parser's own message may repeat a secret.
func tomlMistake(text string, line, column int) string {
	for range line - 1 {
		_, text, _ = strings.Cut(text, "\n")
	}
	at := min(column-1, len(text))
	switch c, size := utf8.DecodeRuneInString(text[at:]); {
	case strings.ContainsRune("‘’“”„", c):
		return "a typographic quote"
	case c == utf8.RuneError && size == 1:
		return "a byte that is not UTF-8"
	case c == '`':
		return "a Markdown code fence"
	case strings.HasPrefix(text[at:], "//"):
		return "a comment that does not start with #"
	case strings.Contains(text[max(at-2, 0):at+size], `\`):
		return "a backslash that is not doubled"
	}
	return userfile.Invisible(text[at:])
}

// edit removes the lines of the fields that change, and writes these fields below the table's header.
func (tomlSyntax) edit(text, newline string, oldDocument, wantDocument object) (string, error) {
	old, want := tomlEntry(oldDocument), tomlEntry(wantDocument)
	changed := maps.Clone(want)
	maps.DeleteFunc(changed, func(name string, value any) bool { return same(old[name], value) })
	var out strings.Builder
	copied := 0 // the text before this offset has been copied to out, or dropped
	hasHeader := false
	for _, s := range tomlStatements(text) {
		switch {
		// A statement that is not about raftboard's server stays as it is.
		case s.path[0] != tomlSection || len(s.path) > 1 && s.path[1] != serverName:
		case s.tableDepth < 2 && !s.isHeader:
			return "", fmt.Errorf("line %d defines the servers inline or with dotted keys, and only a table such as %s can be edited",
				1+strings.Count(text[:s.start], "\n"), tomlHeader)
		// This is the header of raftboard's table, so the changed fields go below it.
		case len(s.path) == 2:
			end := len(strings.TrimRight(text[:s.end], "\r\n"))
			out.WriteString(text[copied:end] + tomlLines(changed, newline))
			copied, hasHeader = end, true
		// This statement belongs to a field that changes, so its lines are dropped.
		case len(s.path) > 2 && !same(old[s.path[2]], want[s.path[2]]):
			out.WriteString(text[copied:s.start])
			copied = s.end
		}
	}
	text = out.String() + text[copied:]
	if hasHeader {
		return text, nil
	}
	// The file has no table for raftboard, so append one after an empty line.
	for text != "" && !strings.HasSuffix(text, newline+newline) {
		text += newline
	}
	return text + tomlHeader + tomlLines(changed, newline) + newline, nil
}

// tomlStatement is a table's header or an assignment, with the whole lines that it takes.
type tomlStatement struct {
	path       []string // the full name of what it defines
	tableDepth int      // how much of the path comes from a header
	isHeader   bool
	start, end int
}

// tomlStatements lists the statements of text, which must be valid TOML.
func tomlStatements(text string) (statements []tomlStatement) {
	var parser unstable.Parser
	var table []string
	for parser.Reset([]byte(text)); parser.NextExpression(); {
		node := parser.Expression()
		isHeader := node.Kind != unstable.KeyValue
		var key []string
		span := node.Raw // where the statement is in text; a header is located by the last part of its key instead
		for parts := node.Key(); parts.Next(); {
			key = append(key, string(parts.Node().Data))
			if isHeader {
				span = parts.Node().Raw
			}
		}
		if isHeader { // the assignments that follow belong to this table
			table, key = key, nil
		}
		// Widen the span to whole lines.
		s := tomlStatement{isHeader: isHeader, start: 1 + strings.LastIndexByte(text[:span.Offset], '\n'), end: len(text)}
		end := int(span.Offset + span.Length)
		if i := strings.IndexByte(text[end:], '\n'); i >= 0 {
			s.end = end + i + 1
		}
		s.path, s.tableDepth = slices.Concat(table, key), len(table)
		statements = append(statements, s)
	}
	return statements
}
