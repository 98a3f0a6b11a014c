package joblog

import (
	"slices"
	"strings"

	"raftboard/internal/lazyregexp"
)

// colorBytes bounds the color codes within a secret that is split across the parts of a stream.
const colorBytes = 2 << 10

// constant: a color code, or the start of one at the end of a text.
var colorCode = lazyregexp.New(`\x1b(?:[\[(][0-?]*(?:[@-~]|$)|$)`)

// Mask replaces the secrets in a text.
func (l Secrets) Mask(text string) string {
	const more = false
	return string(l.Scan(text, more).masked(0, len(text)))
}

// longest is how many bytes before a part of a stream Scan must see, to find the secrets that reach into the part.
func (l Secrets) longest() int {
	if len(l) == 0 {
		return 0
	}
	return len(l[0]) // the longest secret comes first
}

// MaskedText is a text whose secrets have been found.
type MaskedText struct {
	Settled int // the bytes behind this offset may be the start of a secret

	text  string
	spans []span
}

type span struct{ start, end int }

// Scan finds all secrets in a text. It replaces none yet, because that could hide a second secret which overlaps the first. more
// says that the text may go on.
func (l Secrets) Scan(text string, more bool) MaskedText {
	found, settled := l.find(text, more)
	t := MaskedText{Settled: settled, text: text}
	// Whoever reads the log may drop the color codes, which joins the parts of a secret that they split. So the text is also
	// searched without them.
	if len(l) > 0 && strings.Contains(text, "\x1b") {
		plain, origin := withoutColors(text)
		foundInPlain, settledInPlain := l.find(plain, more)
		for _, s := range foundInPlain {
			found = append(found, span{origin(s.start), origin(s.end-1) + 1})
		}
		t.Settled = min(t.Settled, max(origin(settledInPlain), len(text)-l.longest()-colorBytes))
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

// find returns every occurrence of a secret. If the text may go on and ends in the start of a secret, settled is the offset of the
// earliest such start. Otherwise it is the text's length.
func (l Secrets) find(text string, more bool) (found []span, settled int) {
	settled = len(text)
	for _, secret := range l {
		for at := 0; ; at++ {
			skip := strings.Index(text[at:], secret)
			if skip < 0 {
				break
			}
			at += skip
			found = append(found, span{at, at + len(secret)})
		}
		for at := max(0, len(text)-len(secret)+1); more && at < settled; at++ {
			if strings.HasPrefix(secret, text[at:]) {
				settled = at
			}
		}
	}
	return found, settled
}

// withoutColors removes the color codes. It also returns a function that turns an offset in the plain text into one in the
// original.
func withoutColors(text string) (string, func(int) int) {
	var plain []byte
	var cuts []int      // the offsets in plain at which a code was removed
	dropped := []int{0} // dropped[n] is the number of bytes in the first n codes
	from := 0
	for _, code := range colorCode.FindAllStringIndex(text, -1) {
		plain = append(plain, text[from:code[0]]...)
		from = code[1]
		cuts = append(cuts, len(plain))
		dropped = append(dropped, from-len(plain))
	}
	return string(plain) + text[from:], func(at int) int {
		codesBefore, _ := slices.BinarySearch(cuts, at+1)
		return at + dropped[codesBefore]
	}
}

// masked returns a part of the text. A secret's mask is in the part where the secret begins.
func (t MaskedText) masked(from, to int) (part []byte) {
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
