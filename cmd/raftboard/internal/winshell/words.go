package winshell

import (
	"bytes"
	"encoding/json"
	"strings"

	"raftboard/internal/lazyregexp"
)

// A word is one argument of a command line.
type word struct {
	typed  string // as it stands in the line
	value  string
	isJSON bool
}

func (s shell) split(line string) (words []word) {
	for {
		if line = strings.TrimLeft(line, " \t"); line == "" {
			return words
		}
		w := s.jsonWord(line)
		if !w.isJSON {
			w = usualWord(line)
		}
		words, line = append(words, w), line[len(w.typed):]
	}
}

func endsWord(rest string) bool { return rest == "" || rest[0] == ' ' || rest[0] == '\t' }

// usualWord reads the first word as Go does for os.Args.
func usualWord(line string) word {
	var value []byte
	quoted := false
	backslashes := 0 // how many stand right before line[i]; before a quote, each pair of them becomes one
	i := 0
	for ; i < len(line) && (quoted || !endsWord(line[i:])); i++ {
		switch {
		case line[i] == '\\':
			value = append(value, '\\')
			backslashes++
			continue
		case line[i] != '"':
			value = append(value, line[i])
		case backslashes%2 == 1: // the last backslash escapes the quote
			value = append(value[:len(value)-backslashes/2-1], '"')
		default: // the quote opens or closes a quoted part
			value = value[:len(value)-backslashes/2]
			if quoted && strings.HasPrefix(line[i:], `""`) { // a doubled quote also adds a literal one
				value = append(value, '"')
				i++
			}
			quoted = !quoted
		}
		backslashes = 0
	}
	return word{typed: line[:i], value: string(value)}
}

// jsonStart is a constant: a quote, a flag and a quote, each optional, and the start of an object or array.
var jsonStart = lazyregexp.New(`^(['"]?)((?:--[\w-]+=)?)(['"]?)[{[]`)

// jsonWord reads a JSON object or array whose double quotes were not escaped.
func (s shell) jsonWord(line string) word {
	start := jsonStart.FindStringSubmatch(line)
	if start == nil {
		return word{}
	}
	quote := start[1] + start[3] // it may stand before the flag or after it
	flag := start[2]
	from := len(start[0]) - 1 // the offset of the opening bracket
	// Unlike cmd, PowerShell removes the single quotes around an argument. Any that are left belong to the text.
	if quote == "'" && s != cmd {
		return word{}
	}
	var document json.RawMessage
	if len(quote) > 1 || json.NewDecoder(strings.NewReader(line[from:])).Decode(&document) != nil {
		return word{}
	}
	rest, closed := strings.CutPrefix(line[from+len(document):], quote)
	if !closed || !endsWord(rest) || isSeveralWords(quote, document) {
		return word{}
	}
	return word{typed: strings.TrimSuffix(line, rest), value: flag + string(document), isJSON: true}
}

// isSeveralWords finds arguments that are JSON only by chance, such as [ "a b" ] and "[" "]".
func isSeveralWords(quote string, document []byte) bool {
	if quote != "" {
		return quote == `"` && bytes.HasPrefix(document[1:], []byte(`" `))
	}
	var compact bytes.Buffer
	_ = json.Compact(&compact, document) // it is valid
	return compact.Len() < len(document)
}
