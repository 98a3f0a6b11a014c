package work

import (
	"encoding/json"
	"maps"
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"raftboard/cmd/raftboard/internal/job"
	"raftboard/internal/lazyregexp"
)

// This file decides whether two failures are the same. Their texts may differ where each mentions its own item, as
// "cannot open a.png" and "cannot open b.png" do.

const (
	maxNames     = 16
	maxNameBytes = 1 << 10
)

// itemNames are the words by which a job may mention its item: the key, its last segment, the input, and the input's fields.
type itemNames []string

// itemNamesOf returns the names of an item. The input may be nil.
func itemNamesOf(key string, input []byte) itemNames {
	names := itemNames{key, path.Base(key), nameIn(input)}
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(input, &fields) // other values have no fields
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		if len(names) < maxNames {
			names = append(names, nameIn(fields[field]))
		}
	}
	return names
}

func nameIn(value []byte) string {
	if len(value) > maxNameBytes {
		return ""
	}
	text, _ := job.TextOf(value)
	return strings.TrimSpace(text)
}

// failureText is something that was said about an item.
type failureText struct {
	Words string
	Names itemNames
}

var exitStatus = lazyregexp.New(`the command ended with \d+`) // constant: as job.ExitError words it

// A reason is the text that says why an attempt failed. It may quote the end of the command's output, and cut marks the
// place where lines were cut out. How much was lost depends on the length of the item's names, so texts are compared
// backwards from their ends.
const cut = " …"

// sameReason tells whether two reasons differ only where each names its own item.
func sameReason(a, b failureText) bool {
	partsA, partsB := strings.Split(a.Words, cut), strings.Split(b.Words, cut)
	if len(partsA) != len(partsB) || exitStatus.FindString(a.Words) != exitStatus.FindString(b.Words) {
		return false
	}
	for i := range partsA {
		restA, restB := trimCommonEnd(failureText{partsA[i], a.Names}, failureText{partsB[i], b.Names})
		// Each part but the first begins at a cut. It also matches if one side was used up, except perhaps for a piece of a
		// name.
		reachedCut := i > 0 && (a.Names.contain(restA) || b.Names.contain(restB))
		if restA+restB != "" && !reachedCut {
			return false
		}
	}
	return true
}

// contain tells whether a text is a part of one of the names, as when a cut has split a name. An empty text counts.
func (n itemNames) contain(text string) bool {
	return slices.ContainsFunc(n, func(name string) bool { return strings.Contains(name, text) })
}

func sameLine(a, b failureText) bool {
	restA, restB := trimCommonEnd(a, b)
	return restA == "" && restB == ""
}

// trimCommonEnd removes the end that two texts share. A name of one item matches the corresponding name of the other: key
// matches key, and input matches input. It walks both texts side by side. Blanking out the names in each text would not do:
// if all items fail in "line 3", the text of the item named 3 would then differ from all others.
func trimCommonEnd(a, b failureText) (restA, restB string) {
	i, j := len(a.Words), len(b.Words)
	for i > 0 && j > 0 {
		lengthA, lengthB := 0, 0
		for n := range min(len(a.Names), len(b.Names)) {
			isLonger := len(a.Names[n]) > lengthA
			if isLonger && wordEndsAt(a.Words, i, a.Names[n]) && wordEndsAt(b.Words, j, b.Names[n]) {
				lengthA, lengthB = len(a.Names[n]), len(b.Names[n])
			}
		}
		if lengthA == 0 && a.Words[i-1] != b.Words[j-1] {
			break
		}
		i, j = i-max(lengthA, 1), j-max(lengthB, 1)
	}
	return a.Words[:i], b.Words[:j]
}

// wordEndsAt tells whether a whole word ends at an offset of a text. So it does not find the name 1 in "401".
func wordEndsAt(text string, end int, word string) bool {
	if word == "" || !strings.HasSuffix(text[:end], word) {
		return false
	}
	before, _ := utf8.DecodeLastRuneInString(text[:end-len(word)])
	after, _ := utf8.DecodeRuneInString(text[end:])
	return !unicode.In(before, unicode.Letter, unicode.Digit) && !unicode.In(after, unicode.Letter, unicode.Digit)
}
