package backlogfile

import (
	"iter"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// lineColumn is the only column of a plain line, and of a JSON row that is not an object.
const lineColumn = "line"

func isNamedColumn(name string) bool { return !strings.EqualFold(name, lineColumn) }

// findColumn returns the positions of a name. If no column has exactly that name, it ignores
// letter case, spaces, hyphens and underscores.
func findColumn(names []string, name string) (found []int) {
	for _, normalize := range []func(string) string{strings.TrimSpace, foldName} {
		want := normalize(name)
		for i, candidate := range names {
			if want != "" && normalize(candidate) == want {
				found = append(found, i)
			}
		}
		if len(found) > 0 {
			break
		}
	}
	return found
}

func foldName(name string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsSpace(c) || c == '-' || c == '_' {
			return -1
		}
		return unicode.ToLower(c)
	}, norm.NFC.String(name))
}

// column is a column that the options refer to.
type column struct {
	name      string
	optional  bool
	seen      bool  // some row has it
	repeats   bool  // several columns may have its name, as when Jira exports one for each link or label
	positions []int // in the current row
}

// use registers a column that is to be looked up in every row.
func (r *reader) use(name string) *column {
	c := &column{name: name}
	r.columns = append(r.columns, c)
	return c
}

// useList is use for a column that may be repeated.
func (r *reader) useList(name string) *column {
	c := r.use(name)
	c.repeats = true
	return c
}

// useLists leaves out empty names, which a script gives for a flag that it does not need.
func (r *reader) useLists(names []string) (columns []*column) {
	for _, name := range names {
		if name != "" {
			columns = append(columns, r.useList(name))
		}
	}
	return columns
}

// required lists the columns that the user named.
func (r *reader) required() (names []string) {
	for _, c := range r.columns {
		if !c.optional {
			names = append(names, c.name)
		}
	}
	return names
}

// locate finds the registered columns among the names that the following rows have.
func (r *reader) locate(line int, names []string) error {
	r.names = names
	for _, c := range r.columns {
		c.positions = findColumn(names, c.name)
		c.seen = c.seen || len(c.positions) > 0
		if len(c.positions) > 1 && !c.repeats {
			return errorAt(line, "rename one of them", "two columns are named %q", c.name)
		}
	}
	return nil
}

// checkColumns refuses a column that the user named and that no row has.
func (r *reader) checkColumns(line int) error {
	if i := slices.IndexFunc(r.columns, func(c *column) bool { return !c.seen && !c.optional }); i >= 0 {
		return r.missingColumn(line, r.columns[i])
	}
	return nil
}

func (r *reader) missingColumn(line int, c *column) error {
	return errorAt(line, "name one of those, or correct --format or --header-line; a key can also use {@row}, {@hash} or, for plain lines, {line}",
		"there is no column %q; the columns are %s", c.name, quote(strings.Join(r.names, ", ")))
}

// in returns the column's cell without the spaces around it, or "" if the row has none.
func (c *column) in(cells []string) string {
	if c == nil || len(c.positions) == 0 || c.positions[0] >= len(cells) {
		return ""
	}
	return strings.TrimSpace(cells[c.positions[0]])
}

// cellsOf yields all the cells that a row has in some columns, without the spaces around them.
func cellsOf(cells []string, columns ...*column) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, c := range columns {
			for _, i := range c.positions {
				if i < len(cells) && !yield(strings.TrimSpace(cells[i])) {
					return
				}
			}
		}
	}
}
