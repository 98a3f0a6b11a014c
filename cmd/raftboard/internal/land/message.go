package land

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"raftboard/internal/lazyregexp"
)

// The message of each landed commit ends with these trailers, which name the attempt that made it.
const itemTrailer, generationTrailer = "Raftboard-Item", "Raftboard-Generation"

// constant: the generation trailer in a message, any one trailer, and the trailers with which a message ends.
var (
	generationLine = lazyregexp.New(`(?m)^` + generationTrailer + `: \d+$`)
	trailerForm    = lazyregexp.New(`\n([A-Za-z0-9-]+|BREAKING CHANGE): .*(\n[ \t]+\S.*)*`)
	lastTrailers   = lazyregexp.New(`(` + trailerForm.String() + `)+$`)
)

// titleOf is the first line of an item's text.
func titleOf(input []byte) string {
	var text string
	var fields struct{ Title, Summary, Task string }
	if json.Unmarshal(input, &text) != nil {
		_ = json.Unmarshal(input, &fields) // other values have no title
	}
	line, _, _ := strings.Cut(strings.TrimSpace(cmp.Or(text, fields.Title, fields.Summary, fields.Task)), "\n")
	return line
}

// fillTemplate puts the key and the title into the template of a commit message. It shortens the title so that the subject has at most
// 72 characters, but never to fewer than 20.
func fillTemplate(template, key, title string) string {
	title = plainText(title)
	if template == "" {
		return cut(title, 72)
	}
	fill := func(title string) string {
		return strings.NewReplacer("{key}", key, "{title}", title).Replace(template)
	}
	subject, _, _ := strings.Cut(fill(""), "\n")
	// Common rules for commit messages refuse a subject that ends in a full stop.
	title = cmp.Or(strings.TrimRight(title, "."), "complete "+key)
	return fill(cut(title, max(72-utf8.RuneCountInString(subject), 20)))
}

// plainText removes our trailers and control characters from a text, so that the text cannot pass for the trailers of
// another item.
func plainText(text string) string {
	lines := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool {
		return strings.Contains(strings.ToLower(line), strings.ToLower(itemTrailer)) || strings.HasPrefix(line, generationTrailer)
	})
	return strings.TrimSpace(strings.Map(func(c rune) rune {
		if unicode.IsControl(c) && c != '\n' && c != '\t' {
			return ' '
		}
		return c
	}, strings.Join(lines, "\n")))
}

// message joins texts into the commit message of an attempt. Their trailers move to the last paragraph, because Git
// looks for trailers nowhere else.
func message(id attemptID, texts ...string) string {
	var body strings.Builder
	var trailers []string
	for _, text := range texts {
		text = plainText(text)
		end := lastTrailers.FindString(text)
		// Git allows no space in the name of a trailer.
		trailers = append(trailers, trailerForm.FindAllString(strings.ReplaceAll(end, "\nBREAKING CHANGE", "\nBREAKING-CHANGE"), -1)...)
		body.WriteString(strings.TrimSpace(strings.TrimSuffix(text, end)) + "\n\n")
	}
	prose := cmp.Or(strings.TrimSpace(body.String()), "Complete "+id.Key)
	distinctTrailers := strings.Join(without(trailers, nil), "") // each trailer begins with a line break
	return fmt.Sprintf("%s\n%s\n%s: %s\n%s: %d\n", prose, distinctTrailers, itemTrailer, id.Key, generationTrailer, id.Generation)
}

func cut(text string, characters int) string {
	if all := []rune(text); len(all) > characters {
		return string(all[:characters-1]) + "…"
	}
	return text
}
