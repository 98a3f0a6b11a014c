package rank

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

func isUpper(r rune) bool      { return 'A' <= r && r <= 'Z' || r >= utf8.RuneSelf && unicode.IsUpper(r) }
func isSmallASCII(r rune) bool { return 'a' <= r && r <= 'z' }
func isLower(r rune) bool      { return isSmallASCII(r) || r >= utf8.RuneSelf && unicode.IsLower(r) }

// hasNoSpaces tells whether a letter is of a script that does not put spaces around each word.
func hasNoSpaces(r rune) bool {
	switch {
	case r < 0x0e00:
		return false
	case 0x4e00 <= r && r <= 0x9fff, 0xac00 <= r && r <= 0xd7a3, 0x3041 <= r && r <= 0x30fa, r == 'ー': // the frequent ones
		return true
	}
	return unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul, unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar)
}

// isAccent tells whether r is a mark that people leave out when they type: an accent, a vowel of Hebrew or Arabic, the soft
// hyphen or a variation selector. Other marks are part of a word's spelling.
func isAccent(r rune) bool {
	const softHyphen, lastArabic = '\u00ad', 0x06ff
	isVariationSelector := 0xfe00 <= r && r <= 0xfe0f
	mayBeLeftOut := r <= lastArabic || isVariationSelector
	return r == softHyphen || mayBeLeftOut && unicode.Is(unicode.Mn, r)
}

// splitUnicode emits the words of a run of bytes that has no ASCII separator. start is the run's offset in the text. Normalizing
// can change the run's length, so the offsets of its words may be inexact.
func (s *splitter) splitUnicode(run []byte, start int) {
	last := start + len(run) - 1
	if norm.NFKC.QuickSpan(run) < len(run) {
		s.normal = norm.NFKC.Append(s.normal[:0], run...)
		run = s.normal
	}
	// In a script without spaces, two neighbouring characters count as a word. previous is the offset of the preceding character
	// if that is of such a script, and otherwise -1.
	wordAt, previous := start, -1
	for i := 0; i < len(run); {
		r, size := utf8.DecodeRune(run[i:])
		at, end := min(start+i, last), i+size
		switch {
		case hasNoSpaces(r):
			s.endIdentifier(wordAt)
			s.character(run, previous, i, end, at)
			previous, i = i, end
			continue
		case r == '_' || unicode.IsLetter(r) || unicode.IsNumber(r) || unicode.IsMark(r) || isAccent(r):
			if len(s.letters) == 0 {
				wordAt = at
			}
			s.letters = append(s.letters, r)
		default:
			s.endIdentifier(wordAt)
			if unicode.Is(unicode.So, r) && r != utf8.RuneError { // an emoji is a word
				s.length++
				s.emit(run[i:end], at)
			}
		}
		previous, i = -1, end
	}
	s.endIdentifier(wordAt)
}

// character emits the words that end with run[from:to], a character of a script without spaces: the pair with the character
// before it, and the character alone. A query uses a single character only if it has no neighbour.
func (s *splitter) character(run []byte, previous, from, to, at int) {
	s.length++
	if previous >= 0 {
		s.emit(run[previous:to], at)
	}
	if s.isQuery {
		if next, _ := utf8.DecodeRune(run[to:]); previous >= 0 || hasNoSpaces(next) {
			return
		}
	}
	s.emit(run[from:to], at)
}

// constant: the letters that people replace when they type, and that Unicode does not decompose.
var plainLetters = strings.NewReplacer("ß", "ss", "æ", "ae", "œ", "oe", "ø", "o", "ł", "l", "đ", "d", "ð", "d", "þ", "th", "ı", "i", "ς", "σ")

func (s *splitter) appendFolded(to []byte, r rune) []byte {
	folded, known := s.known[r]
	if !known {
		folded = plainLetters.Replace(strings.Map(func(r rune) rune {
			if isAccent(r) {
				return -1
			}
			return unicode.ToLower(r)
		}, norm.NFD.String(string(r))))
		if s.known == nil {
			s.known = map[rune]string{}
		}
		s.known[r] = folded
	}
	return append(to, folded...)
}
