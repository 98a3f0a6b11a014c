package userfile

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
)

// Mistake names the common slip that makes text stop being JSON at an offset, with its line and its
// remedy. If it recognizes no slip, it returns "" for what.
func Mistake(text string, at int) (what, fix string, line int) {
	before, rest := strings.TrimRight(text[:at], " \t\r\n"), text[at:]
	starts := func(pattern string) bool { return regexp.MustCompile(`^(?:` + pattern + `)`).MatchString(rest) }
	fence := -1 // the offset of the line break before a Markdown fence that opens JSON
	if found := regexp.MustCompile("\n```(?:json|\\s*[{[])").FindStringIndex(text); found != nil {
		fence = found[0]
	}
	switch {
	case MarkedEncoding(text) != nil:
		what, fix = "a byte order mark", "remove it; if the value comes from a file, name that file instead of passing its text"
	// A language model often writes a sentence before its fenced JSON. A text that begins with # is a Markdown document instead.
	case fence >= at && lineAt(text, fence) <= 3 && text[0] != '#':
		what, fix, at = "a Markdown code fence", "keep only the JSON between the fence lines", fence+1
	// The text is prose and not broken JSON, so it has no slip to name.
	case !looksLikeJSON(text) && !starts(`(NaN|Infinity)\s*$`):
	case Invisible(rest) != "":
		what, fix = Invisible(rest), "delete it, or type a plain space in its place"
	case starts("```|~~~"):
		what, fix = "a Markdown code fence", "remove the fence lines around the JSON"
	case strings.HasSuffix(before, ",") && starts(`[\]}]`):
		what, fix, at = "a trailing comma", "remove the comma before the closing bracket", len(before)-1
	case starts(`//|/\*|#`):
		what, fix = "a comment", "remove it: JSON has no comments"
	case starts(`NaN|Infinity`):
		what, fix = "NaN or Infinity", "write null or a string: JSON has only finite numbers"
	case starts(`(True|False|None|undefined)\b`):
		what, fix = "a Python or JavaScript constant", "write true, false or null"
	case starts(`['‘’“”„]`):
		what, fix = "a single or typographic quote", `put straight double quotes (") around names and strings`
	case before != "" && strings.ContainsAny(before[len(before)-1:], "]}") && starts(`[\[{]`):
		what, fix = "a second value without a comma", "put the values into one array, with commas between them"
	}
	return what, fix, lineAt(text, at)
}

// Invisible names the first character of text if it looks like a plain space or like nothing. Text that was copied
// from a web page or a chat often has such characters.
func Invisible(text string) string {
	switch c, _ := utf8.DecodeRuneInString(text); {
	case c == '\u00a0', c == '\u202f':
		return fmt.Sprintf("a no-break space (%U)", c)
	case c != ' ' && unicode.In(c, unicode.Z, unicode.Cf):
		return fmt.Sprintf("an invisible character (%U)", c)
	}
	return ""
}

// looksLikeJSON tells a broken object or array, perhaps behind a fence or comments, from prose such as
// "[draft] notes".
func looksLikeJSON(text string) bool {
	// Prose may begin with words in brackets, followed by a space and a letter.
	if regexp.MustCompile(`^\[[^"\[\]{\n]*\] +\pL`).MatchString(text) {
		return false
	}
	// The preamble is any white space, fence lines and comments. After it must come a {, a [ that no ordinary word follows, or a
	// fence that says json.
	const preamble = "(?:[\\s\\pZ\\p{Cf}]|(?:```|~~~|//|#).*\n|/\\*(?s:.*?)\\*/)*"
	return regexp.MustCompile(`^` + preamble + `(?:\{|\[\s*(?:[^\pL\s]|$|NaN|Infinity|None|null|[Tt]rue|[Ff]alse)|` + "```json)").MatchString(text)
}

// Value says where a JSON value comes from, which decides the advice if it is invalid.
type Value struct {
	Field    string // of the request, such as "value"
	Argument bool   // it has passed through a shell
	TextFlag bool   // the command has --text
	// SendAsText, if set, is the advice for prose where adding --text is not enough.
	SendAsText string
}

// Check refuses data that the board would refuse as no JSON, with the same code, field and offset. It
// advises --text only for prose, because that flag would store a broken document as a string.
func (v Value) Check(data []byte) error {
	code, at, why := board.CheckJSON(data)
	if code == boardpb.Code_CODE_UNSPECIFIED {
		return nil
	}
	text := string(data)
	what, hint, line := Mistake(text, at)
	detail := fmt.Sprintf("%s at byte %d (line %d)", why, at, line)
	switch {
	// The pattern matches JSON whose double quotes a shell has removed, such as {file:x} or [a,b].
	case v.Argument && regexp.MustCompile(`^[\[\s]*\{\s*[\pL\d_$@][^"':]*:[^"]*$|^\[\pL[^"\s]*\]$`).MatchString(text) && what == "":
		hint = QuotesHint
	case strings.TrimSpace(text) == "":
		detail, hint = "it is empty", "check the command, file or variable that it comes from"
	case what != "":
		detail = fmt.Sprintf("line %d has %s (byte %d)", line, what, at)
	case code == boardpb.Code_CODE_BAD_ENCODING:
		_, hint = exitcode.Explain(CheckText(v.Field, text))
	case v.TextFlag && !looksLikeJSON(text):
		hint = cmp.Or(v.SendAsText, proseHint)
	default:
		hint = fmt.Sprintf("correct the JSON in line %d", line)
	}
	refused := refuse(code, hint, "%s is no JSON document: %s", v.Field, detail)
	refused.Result.Field, refused.Result.Offset = v.Field, uint64(at)
	return refused
}

// proseHint is a constant: the advice for a value that is plain text.
var proseHint = hint.Local.Choose(`write a JSON string such as '"text"', or set RAFTBOARD_TEXT=1, or send plain text with --text`,
	"send plain text with --text, which also helps where cmd and PowerShell 5.1 remove the quotes of a JSON string")

// QuotesHint is a constant: the advice for JSON that was typed into a shell without quotes around it.
var QuotesHint = hint.Local.Reword(`names and strings need double quotes; if your shell removed the quotes, put the JSON in single quotes, as in '{"file":"x"}', or pass it as @FILE`)
