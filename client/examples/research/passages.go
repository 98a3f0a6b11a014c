package main

import (
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"unicode"
)

const (
	passagesPerFile = 3
	minQuoteBytes   = 20
	maxQuoteBytes   = 240
	codeFence       = "```"
)

// A passage is the start of a paragraph. Its source is "file:line".
type passage struct{ quote, source string }

// passagesOf quotes the first paragraphs of a file, without Markdown's headings and code.
func passagesOf(name string, lines []string) (found []passage) {
	inCode := false
	// Each round takes one paragraph, lines[start:end]. The line at end is blank, a heading or a code fence, unless the file is over.
	for start, end := 0, 0; start < len(lines) && len(found) < passagesPerFile; start = end + 1 {
		for end = start; end < len(lines) && !endsParagraph(lines[end]); {
			end++
		}
		quote := oneLine(lines[start:end])
		if !inCode && len(quote) >= minQuoteBytes && strings.ContainsFunc(quote, unicode.IsLetter) {
			found = append(found, passage{quote: shortened(quote), source: fmt.Sprintf("%s:%d", name, start+1)})
		}
		if end < len(lines) && strings.HasPrefix(lines[end], codeFence) {
			inCode = !inCode
		}
	}
	return found
}

func endsParagraph(line string) bool {
	return strings.TrimSpace(line) == "" || strings.HasPrefix(line, "#") || strings.HasPrefix(line, codeFence)
}

func oneLine(lines []string) string {
	return strings.Join(strings.Fields(strings.Join(lines, " ")), " ")
}

func shortened(quote string) string {
	if len(quote) <= maxQuoteBytes {
		return quote
	}
	if space := strings.LastIndexByte(quote[:maxQuoteBytes], ' '); space >= minQuoteBytes {
		return quote[:space]
	}
	return strings.ToValidUTF8(quote[:maxQuoteBytes], "")
}

// check returns an error unless the quote begins at its source.
func check(files fs.FS, p passage) error {
	colon := strings.LastIndexByte(p.source, ':')
	line, err := strconv.Atoi(p.source[colon+1:])
	if colon < 0 || err != nil {
		return fmt.Errorf("the source %q names no file and line", p.source)
	}
	lines, err := readLines(files, p.source[:colon])
	if err != nil {
		return err
	}
	hasLine := 1 <= line && line <= len(lines)
	if !hasLine || p.quote == "" || !strings.HasPrefix(oneLine(lines[line-1:]), p.quote) {
		return fmt.Errorf("%s does not say this", p.source)
	}
	return nil
}

// commonestWord returns the most frequent word of the passages, which serves as the topic of the research.
// Short words count for little, so that "the" does not win.
func commonestWord(passages []passage) (best string) {
	weights := map[string]int{}
	for _, p := range passages {
		for word := range strings.FieldsFuncSeq(strings.ToLower(p.quote), func(r rune) bool { return !unicode.In(r, unicode.L, unicode.M, unicode.N) }) {
			weights[word]++
			if len(word) > 5 {
				weights[word] += 100
			}
			if weights[word] > weights[best] {
				best = word
			}
		}
	}
	return best
}
