package secrets

import (
	"slices"
	"strings"
)

// Mask replaces the secrets in a text.
func (l List) Mask(text string) string { return string(l.Scan(text, false).Masked(0, len(text))) }

// Longest is how many bytes before a part of a stream Scan must see, to find the secrets that reach into the part.
func (l List) Longest() int {
	if len(l) == 0 {
		return 0
	}
	return len(l[0])
}

// Text is a text whose secrets have been found.
type Text struct {
	Settled int // the bytes behind this offset may be the start of a secret

	text  string
	spans []span
}

type span struct{ start, end int }

// Scan finds all secrets before any is replaced, which would hide another that overlaps it. more says that the text may go on.
func (l List) Scan(text string, more bool) Text {
	t := Text{Settled: len(text), text: text}
	var found []span
	for _, secret := range l {
		for at := 0; ; at++ {
			skip := strings.Index(text[at:], secret)
			if skip < 0 {
				break
			}
			at += skip
			found = append(found, span{at, at + len(secret)})
		}
		for at := max(0, len(text)-len(secret)+1); more && at < t.Settled; at++ {
			if strings.HasPrefix(secret, text[at:]) {
				t.Settled = at
			}
		}
	}
	slices.SortFunc(found, func(a, b span) int { return a.start - b.start })
	for _, s := range found {
		if last := len(t.spans) - 1; last >= 0 && s.start < t.spans[last].end {
			t.spans[last].end = max(t.spans[last].end, s.end)
		} else {
			t.spans = append(t.spans, s)
		}
	}
	return t
}

// Masked returns a part of the text. A secret's mask is in the part where the secret begins.
func (t Text) Masked(from, to int) (part []byte) {
	for _, s := range t.spans {
		if s.start >= to {
			break
		}
		if s.start >= from {
			part = append(append(part, t.text[from:s.start]...), hidden...)
		}
		from = max(from, s.end)
	}
	return append(part, t.text[min(from, to):to]...)
}
