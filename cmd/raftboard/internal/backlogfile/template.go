package backlogfile

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"

	"raftboard/fsm/state"
)

// The placeholders that are not columns.
const (
	rowNumber = "@row"
	rowHash   = "@hash"
)

// KeyHint says how to get a valid and distinct key for any row.
const KeyHint = "in --key, {@row} is the row's number, {@hash} a hash of the row, and {COLUMN:hash} a hash of one cell; {COLUMN:slug} keeps a name with spaces readable"

// Template makes the key of a row.
type Template struct {
	placeholders []placeholder
	tail         string // the literal text behind the last placeholder
}

type placeholder struct {
	before string // the literal text in front of it
	name   string
	hashed bool
	slug   bool
}

func (p placeholder) isColumn() bool { return p.name != rowNumber && p.name != rowHash }

// ParseTemplate reads a key with placeholders: {COLUMN}, {COLUMN:hash}, {COLUMN:slug}, {@row} and {@hash}.
func ParseTemplate(text string) (Template, error) {
	t := Template{tail: text}
	for strings.Contains(t.tail, "{") {
		before, rest, _ := strings.Cut(t.tail, "{")
		inside, rest, closed := strings.Cut(rest, "}")
		name, hashed := strings.CutSuffix(strings.TrimSpace(inside), ":hash")
		name, slug := strings.CutSuffix(name, ":slug")
		if !closed || name == "" || strings.Contains(name, "{") {
			return t, fmt.Errorf("a placeholder in %q is not of the form {NAME}", text)
		}
		t.placeholders = append(t.placeholders, placeholder{before, name, hashed, slug})
		t.tail = rest
	}
	if len(t.placeholders) == 0 {
		return t, fmt.Errorf("%q has no placeholder, so all rows would get the same key", text)
	}
	if why := state.CheckKey(t.expand(func(int) string { return "x" })); why != "" {
		return t, fmt.Errorf("%q cannot make a valid key: %s", text, why)
	}
	return t, nil
}

// OneKey is the template that gives every row the same key.
func OneKey(key string) Template { return Template{tail: key} }

// hashes reports whether the key is made from a hash.
func (t Template) hashes() bool {
	return slices.ContainsFunc(t.placeholders, func(p placeholder) bool { return p.hashed || p.name == rowHash })
}

// expand replaces each placeholder with the text that fill returns for its index.
func (t Template) expand(fill func(int) string) string {
	var key strings.Builder
	for i, p := range t.placeholders {
		text := fill(i)
		if p.hashed {
			text = hash([]byte(text))
		} else if p.slug {
			text = slugOf(text)
		}
		key.WriteString(p.before)
		key.WriteString(text)
	}
	key.WriteString(t.tail)
	return key.String()
}

// hash has 96 bits, so that a collision is unlikely even among billions of rows.
func hash(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:12])
}

// slugOf makes text a part of a key. Spaces and slashes become hyphens. If more than that is lost, a hash keeps
// different texts apart.
func slugOf(text string) string {
	// A slug is shorter than a key's segment may be, because the template may add text to the same segment.
	const most, hashDigits = 48, 8
	// NFD splits off accents, so that only the accent is dropped below, and its letter stays.
	text = norm.NFD.String(strings.TrimPrefix(text, "./"))
	whole := strings.NewReplacer(" ", "-", "/", "-", `\`, "-").Replace(strings.Trim(text, "/"))
	if len(whole) <= most && state.CheckKey(whole) == "" {
		return whole
	}
	// Drop the characters that no key may have. The "x" stands in front, because a dot is allowed in a key but is no key alone.
	kept := strings.Map(func(c rune) rune {
		if state.CheckKey("x"+string(c)) != "" {
			return -1
		}
		return c
	}, whole)
	const room = most - hashDigits - 1 // what the hash and its hyphen leave for the text
	end := kept[max(0, len(kept)-room):]
	return strings.TrimLeft(end+"-"+hash([]byte(text))[:hashDigits], ".-")
}

// keyOf returns the key of the next row.
func (r *reader) keyOf(line int, value []byte, cells []string) (string, error) {
	for _, c := range r.keyColumns {
		switch {
		case c == nil: // {@row} and {@hash} need no column
		case len(c.positions) == 0:
			return "", r.missingColumn(line, c)
		case c.in(cells) == "":
			return "", errorAt(line, "fill it in; or "+KeyHint, "the key needs the column %q, which is empty", c.name)
		}
	}
	key := r.opts.Key.expand(func(i int) string {
		switch r.opts.Key.placeholders[i].name {
		case rowNumber:
			return strconv.Itoa(r.rowNumber + 1)
		case rowHash:
			return hash(value)
		}
		return r.keyColumns[i].in(cells)
	})
	if why := state.CheckKey(key); why != "" {
		return "", errorAt(line, KeyHint, "%s is not a valid key: %s", quote(key), why)
	}
	return key, nil
}
