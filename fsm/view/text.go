package view

import (
	"unicode/utf8"

	"raftboard/internal/fence"
)

// rendered is text that may be shown to another: what was stored, made harmless, and its
// length in characters.
type rendered struct {
	text  string
	chars int
}

func plain(s string) rendered { return rendered{s, utf8.RuneCountInString(s)} }

func harmlessJSON(value []byte) rendered { return plain(fence.JSON(value)) }
func harmlessText(s string) rendered     { return plain(fence.Line(s)) }
func harmlessLines(s string) rendered    { return plain(fence.Lines(s)) }

// cut shortens a text to about most characters, 60 % from its head and 40 % from its tail,
// and tells how many it took out. What stands between does not read as either.
func (r rendered) cut(most int) (out rendered, removed int) {
	const gap = " … "
	keep := max(0, most-utf8.RuneCountInString(gap))
	if r.chars <= most {
		return r, 0
	}
	tail := keep * 2 / 5
	head := keep - tail
	from, to := offset(r.text, head), backOffset(r.text, tail)
	text := r.text[:from] + gap + r.text[to:]
	return rendered{text, keep + utf8.RuneCountInString(gap)}, r.chars - keep
}

// offset is where the n-th character ends.
func offset(s string, n int) int {
	at := 0
	for ; n > 0; n-- {
		_, size := utf8.DecodeRuneInString(s[at:])
		at += size
	}
	return at
}

// backOffset is where the last n characters begin.
func backOffset(s string, n int) int {
	at := len(s)
	for ; n > 0; n-- {
		_, size := utf8.DecodeLastRuneInString(s[:at])
		at -= size
	}
	return at
}
