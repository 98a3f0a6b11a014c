package attemptinfo

import (
	"slices"
	"strings"
)

// Failures are grouped by their reasons. This file reduces a reason to a template, in which numbers, ids, dates and the
// item's key are masked, so that "timeout after 31 s" and "timeout after 32 s" fall into one group. Exit codes and HTTP
// statuses stay, because they tell failures apart.

// A ReasonTemplate is the line of a reason that says what went wrong, with a marker for each part that varies between items.
type ReasonTemplate []byte

// The markers are control characters, which Fill removes from the reason itself.
const (
	numberMarker = iota + 1
	idMarker
	keyMarker
)

// Fill replaces the template by that of an item's reason.
func (t *ReasonTemplate) Fill(reason, key string) {
	*t = (*t)[:0]
	lead, line := split(reason)
	t.addLine(lead, key)
	t.addLine(line, key)
}

// ID hashes the template. All markers hash alike, because a random id may consist of digits alone, and is then masked as a
// number.
func (t ReasonTemplate) ID() uint64 {
	const offset, prime = 14695981039346656037, 1099511628211 // FNV-1a
	sum := uint64(offset)
	for _, c := range t {
		sum = (sum ^ uint64(max(c, keyMarker))) * prime
	}
	return sum
}

func (t ReasonTemplate) String() string {
	return strings.NewReplacer(string(rune(numberMarker)), "<n>", string(rune(idMarker)), "<id>", string(rune(keyMarker)), "<key>").Replace(string(t))
}

// addLine appends a line with its varying parts masked. Both the item's key and the last segment of that key count as the key.
func (t *ReasonTemplate) addLine(line, key string) {
	name := key[strings.LastIndexByte(key, '/')+1:]
	before := "" // the previous word
	for line != "" {
		n := wordLength(line) // how many bytes this round takes from the line
		switch {
		case n == 0:
			// No word starts here, so take one byte. A control character becomes a space. A run of spaces shrinks to one,
			// because numbers are often padded.
			n = 1
			if !strings.HasPrefix(line, "  ") {
				*t = append(*t, max(line[0], ' '))
			}
		case beginsWithKey(line, key):
			n, before = len(key), ""
			*t = append(*t, keyMarker)
		case beginsWithKey(line, name):
			n, before = len(name), ""
			*t = append(*t, keyMarker)
		default:
			t.addWord(line[:n], before, line[n:])
			before = line[:n]
		}
		line = line[n:]
	}
}

// beginsWithKey tells whether a line begins with the key as a whole word. It ignores a key that is very short or is a number,
// because such a key may stand in a reason by chance.
func beginsWithKey(line, key string) bool {
	rest, found := strings.CutPrefix(line, key)
	isWholeWord := found && wordLength(rest) == 0
	return isWholeWord && len(key) >= 3 && !consistsOf(key, isDigit)
}

// wordLength measures the word at the start of a text. A number with points, such as 10.0.0.7, is one word.
func wordLength(text string) (n int) {
	for n < len(text) {
		if c := text[n]; !isAlphanumeric(c) && c != '_' && !joinsWord(text, n) {
			break
		}
		n++
	}
	return n
}

// joinsWord tells whether text[i] is a dash before a letter or digit, or a point between two digits.
func joinsWord(text string, i int) bool {
	if i == 0 || i+1 >= len(text) {
		return false
	}
	switch text[i] {
	case '-':
		return isAlphanumeric(text[i+1])
	case '.':
		return isDigit(text[i-1]) && isDigit(text[i+1])
	}
	return false
}

// addWord adds a word or its marker. before is the previous word, and after is the rest of the line.
func (t *ReasonTemplate) addWord(word, before, after string) {
	switch {
	case namesError(word), isStatus(word, before, after):
		*t = append(*t, word...)
	case isID(word), len(word) >= 8 && namesID(before) && looksRandom(word):
		*t = append(*t, idMarker)
	case isDigit(word[0]), isOfDate(word, before, after): // the marker also covers a number's unit, as in 1m30s
		*t = append(*t, numberMarker)
	default: // each run of digits within the word becomes one marker
		for i := range len(word) {
			if !isDigit(word[i]) {
				*t = append(*t, word[i])
			} else if !isDigit(word[i-1]) {
				*t = append(*t, numberMarker)
			}
		}
	}
}

// looksRandom tells whether a word has a digit, or a capital after its first letter.
func looksRandom(word string) bool { return hasDigit(word) || strings.ToLower(word[1:]) != word[1:] }

func hasDigit(text string) bool { return strings.ContainsAny(text, "0123456789") }

// namesID tells whether a word is one after which API providers put the id of a request, such as "request_id" or Cloudflare's
// "cf-ray". That id may have any form.
func namesID(word string) bool {
	last := word[strings.LastIndexAny(word, "_-")+1:]
	endsInID := strings.HasSuffix(word, "Id") || strings.HasSuffix(word, "ID") // as in requestId
	return endsInID || strings.EqualFold(last, "id") || strings.EqualFold(last, "ray")
}

// isOfDate tells whether a word is a weekday, a month, AM or PM next to a number. Such words are masked, because they change
// when an outage lasts past noon or midnight.
func isOfDate(word, before, after string) bool {
	switch word {
	case "Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun", "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec", "AM", "PM":
		const reach = len(", Jan  1") // the farthest that a date's number stands behind such a word
		followsNumber := before != "" && isDigit(before[0])
		return followsNumber || hasDigit(after[:min(len(after), reach)])
	}
	return false
}

// isStatus tells from the words around a number whether it is an exit code or an HTTP status. Such numbers are not masked,
// because they distinguish failures.
func isStatus(word, before, after string) bool {
	if len(word) > 3 || !consistsOf(word, isDigit) {
		return false
	}
	follows := func(words ...string) bool {
		return slices.ContainsFunc(words, func(w string) bool { return len(before) >= len(w) && strings.EqualFold(before[len(before)-len(w):], w) })
	}
	endsPhrase := after == "" || after[0] != ' '
	if follows("status", "code", "exit", "exited", "signal", "errno") || before == "with" && endsPhrase {
		return true
	}
	// From here on, only an HTTP status from 300 to 599 counts.
	if len(word) < 3 || word[0] < '3' || word[0] > '5' {
		return false
	}
	next, spaced := strings.CutPrefix(after, " ")
	wordFollows := spaced && next != "" && isAlphanumeric(next[0])
	capitalFollows := wordFollows && 'A' <= next[0] && next[0] <= 'Z' // 429 Too Many Requests
	if capitalFollows || follows("http", "1.1", "error", "exception", "response") {
		return true
	}
	hasUnit := wordFollows && !strings.HasPrefix(next, "from ") && !strings.HasPrefix(next, "for ") // 512 bytes
	return !hasUnit && (before == "" || follows("returned", "answered", "responded", "said", "received", "got", "with"))
}

// isID tells whether a word is a hash, an address, a UUID, or a random token such as req_8fKq2LmZx0Pw.
func isID(word string) bool {
	if len(word) < 6 {
		return false
	}
	if hex := strings.TrimPrefix(word, "0x"); consistsOf(hex, isHexOrDash) {
		if !hasDigit(hex) {
			return len(hex) >= 8 // a shorter one may be a word, such as "decade"
		}
		return !consistsOf(word, isDigit)
	}
	tail := word[strings.LastIndexAny(word, "_-")+1:]
	if len(tail) == len(word) { // the word has no underscore or dash
		return len(tail) >= 12 && hasDigit(tail)
	}
	isRequestID := strings.HasPrefix(word, "req_") && strings.ToLower(tail) != tail
	hasRandomTail := len(tail) >= 6 && (hasDigit(tail) || isRequestID)
	return hasRandomTail || len(tail) >= 20
}

func consistsOf(text string, is func(byte) bool) bool {
	for i := range len(text) {
		if !is(text[i]) {
			return false
		}
	}
	return true
}

func isDigit(c byte) bool     { return '0' <= c && c <= '9' }
func isHexLetter(c byte) bool { return 'a' <= c|0x20 && c|0x20 <= 'f' }
func isHexOrDash(c byte) bool { return isDigit(c) || isHexLetter(c) || c == '-' }

// isAlphanumeric takes only ASCII, so that a number ends before the letters of a script that has no spaces.
func isAlphanumeric(c byte) bool { return isDigit(c) || 'a' <= c|0x20 && c|0x20 <= 'z' }
