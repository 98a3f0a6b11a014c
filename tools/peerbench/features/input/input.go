package input

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
)

const vocabulary = 20_000

// Record is a value as a user's program might store it. Without parts it has about 600 bytes, and each part adds as many.
type Record struct {
	ID       string    `json:"id"`
	Name     string    `json:"name"` // a word that no other record has
	Text     string    `json:"text"`
	Approved *bool     `json:"approved"`
	Readings []Reading `json:"readings"`
	Parts    []Record  `json:"parts,omitempty"`
}

// Reading is the part of a record that has most of its numbers.
type Reading struct {
	At     int64             `json:"at"`
	Values []float64         `json:"values"`
	Labels map[string]string `json:"labels"`
}

// Source makes inputs. Two sources with the same seed and purpose make the same ones.
type Source struct {
	bytes  *rand.ChaCha8
	random *rand.Rand
	ranks  *rand.Zipf
}

// NewSource returns the source for one purpose, so that an input does not depend on which others are made.
func NewSource(seed uint64, purpose string) *Source {
	bytes := rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, seed, " ", purpose)))
	random := rand.New(bytes)
	return &Source{bytes, random, rand.NewZipf(random, 1.1, 2, vocabulary)}
}

// word picks a word by Zipf's law. Its rank decides its script and its syllables.
func (s *Source) word() string {
	scripts := [][]string{
		{"ta", "ren", "mo", "lis", "du", "ver", "ko", "sha"},
		{"pi", "nor", "ge", "wal", "fu", "tem", "bi", "cro"},
		{"né", "çu", "rø", "bä", "ñi", "šo", "łe", "gü"},
		{"да", "ми", "ро", "ку", "ле", "жи", "то", "сы"},
		{"海", "風", "時", "計", "算", "路", "光", "森"},
	}
	rank := int(s.ranks.Uint64())
	syllables := scripts[rank%len(scripts)]
	var word string
	for digits := rank/len(scripts) + len(syllables); digits > 0; digits /= len(syllables) {
		word += syllables[digits%len(syllables)]
	}
	return word
}

// Text has about so many bytes, and begins and ends with a word.
func (s *Source) Text(bytes int) string {
	marks := []string{", ", ".\n", ` "`, `" `, `\`, "\t", " <", "> & ", " – ", " 🌊 "}
	var text strings.Builder
	text.WriteString(s.word())
	for text.Len() < bytes {
		gap := " "
		if s.random.IntN(4) == 0 {
			gap = marks[s.random.IntN(len(marks))]
		}
		text.WriteString(gap + s.word())
	}
	return text.String()
}

// Records makes records in the order of their IDs, each with so many parts.
func (s *Source) Records(count, parts int) (records []Record) {
	for n := range count {
		record := Record{ID: fmt.Sprintf("r%06d", n), Name: s.name(), Text: s.Text(100 + s.random.IntN(200)), Parts: s.Records(parts, 0)}
		if n%3 > 0 {
			record.Approved = new(n%3 == 1)
		}
		for range 1 + s.random.IntN(4) {
			values := []float64{s.random.NormFloat64(), float64(s.random.IntN(1e5)) / 100, s.random.ExpFloat64() * 1e-9}
			labels := map[string]string{s.word(): s.word()}
			record.Readings = append(record.Readings, Reading{s.random.Int64N(1 << 45), values, labels})
		}
		records = append(records, record)
	}
	return records
}

// name has no vowels, so no stemming turns it into another word.
func (s *Source) name() string {
	const letters = "bcfghjkmnpqrtvwxz"
	name := make([]byte, 12)
	for i := range name {
		name[i] = letters[s.random.IntN(len(letters))]
	}
	return string(name)
}

// Question has the record's name among a few other words, so a search must rank that record first.
func Question(about Record) string {
	return strings.Join(append(strings.Fields(about.Text)[:3], about.Name), " ")
}

// Files writes files of random bytes into folders below dir. A single file has the given size, and several have up to that size.
func (s *Source) Files(dir string, count, bytes int) error {
	for n := range count {
		content := make([]byte, bytes)
		if count > 1 {
			content = content[:1+s.random.IntN(bytes)]
		}
		_, _ = s.bytes.Read(content) // it never fails
		path := filepath.Join(dir, fmt.Sprint("folder ", n%7), fmt.Sprintf("%s %d.bin", s.word(), n))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			return err
		}
	}
	return nil
}
