package modeltext

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"raftboard/internal/lazyregexp"
)

// maxLookups bounds the reads that one call of Uncited costs.
const maxLookups = 16

// longWord is a constant: it matches a word with the punctuation inside it. So a URL or an address is one word, and no part of it
// is taken for a ref.
var longWord = lazyregexp.New(`\w(?:[\w./:@-]*\w)?`)

// refShape is a constant: it matches KEY@VERSION, file:ID@VERSION, phase:ID@VERSION and msg:NUMBER. Only the first form fills the
// two groups, with the key and the version.
var refShape = lazyregexp.New(`^(?:([\w./-]{1,256})@([1-9]\d{0,17})|(?:(?:file|phase):[\w.-]{1,256}@|msg:)[1-9]\d{0,17})$`)

// AppendAgain tells a model how to add citations to an appended item. It must reword the content,
// or the board would take it for a duplicate.
const AppendAgain = "call bb_append again with reworded content"

// Written is a text that a model has stored.
type Written struct {
	Text  string
	Cites []string
	Own   string // a ref, or a key in any version, that the text need not cite
	Mend  string // tells the model which call adds citations, as AppendAgain does
}

// Uncited returns a warning about the refs that the text mentions but Cites lacks, or "" if there are none. The warning begins
// with a line break. newest returns a key's version, or 0. That lookup tells a ref such as findings/api@3 from a
// package such as react@18.
func (w Written) Uncited(newest func(key string) uint64) string {
	var missing []string
	for _, ref := range w.candidates() {
		groups := refShape.FindStringSubmatch(ref)
		version, _ := strconv.ParseUint(groups[2], 10, 64) // the shape admits only numbers that fit
		if key := groups[1]; key == "" || version <= newest(key) {
			missing = append(missing, ref)
		}
	}
	if len(missing) == 0 {
		return ""
	}
	cites, _ := json.Marshal(slices.Concat(w.Cites, missing)) // texts never fail
	return fmt.Sprintf("\nNot cited: %s. A ref in the text does not flag your work when that source proves wrong. "+
		"If you relied on it, %s, and add the argument \"cites\":%s",
		strings.Join(missing, ", "), w.Mend, cites)
}

// wordsNearRefs returns the words of those stretches between white space that can hold a ref. The expressions are too slow to be
// run on all of a long text.
func wordsNearRefs(text string) (words []string) {
	for stretch := range strings.FieldsSeq(text) {
		if strings.Contains(stretch, "@") || strings.Contains(stretch, "msg:") {
			words = append(words, longWord.FindAllString(stretch, -1)...)
		}
	}
	return words
}

// candidates lists the uncited words that have the shape of a ref. Plain names come last, since most of them are packages.
func (w Written) candidates() []string {
	known := map[string]bool{w.Own: true}
	for _, cited := range w.Cites {
		known[strings.TrimPrefix(cited, "kv:")] = true
	}
	var likely, plain []string
	for _, word := range wordsNearRefs(w.Text) {
		ref := strings.TrimPrefix(word, "kv:")
		key, _, _ := strings.Cut(ref, "@")
		if known[ref] || known[key] || !refShape.MatchString(ref) {
			continue
		}
		known[ref] = true
		if strings.ContainsAny(ref, "/:") {
			likely = append(likely, ref)
		} else {
			plain = append(plain, ref)
		}
	}
	all := slices.Concat(likely, plain)
	return all[:min(len(all), maxLookups)]
}
