package backlogfile

import (
	"errors"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// Condition is one --done-if. It holds for a row whose cell in a column has one of some values.
type Condition struct {
	column string
	values []string // from foldValue; "*" stands for any text
}

// ParseCondition reads COLUMN=VALUE,VALUE.
func ParseCondition(text string) (Condition, error) {
	column, values, _ := strings.Cut(text, "=")
	c := Condition{column: strings.TrimSpace(column)}
	for value := range strings.SplitSeq(values, ",") {
		c.values = append(c.values, foldValue(strings.TrimSpace(value)))
	}
	hasOtherOperator := strings.HasSuffix(c.column, "!") || strings.HasPrefix(values, "=") // != or ==
	if c.column == "" || slices.Contains(c.values, "") || hasOtherOperator {
		return c, errors.New("name a column and its values, as in status=closed,done")
	}
	return c, nil
}

// foldValue makes texts equal that differ only in letter case, or in how their accents are encoded.
func foldValue(text string) string { return strings.ToLower(strings.ToUpper(norm.NFC.String(text))) }

// doneTest applies one of Options.DoneIf.
type doneTest struct {
	cell    *column
	values  []string
	matched bool
	others  []string // the first few cells that did not match
}

func (r *reader) isDone(cells []string) (done bool) {
	const shown = 8
	for _, test := range r.doneIf {
		for cell := range cellsOf(cells, test.cell) {
			switch {
			case cell == "": // an empty cell matches nothing
			case slices.Contains(test.values, "*") && !meansNothing(cell), slices.Contains(test.values, foldValue(cell)):
				test.matched, done = true, true
			case len(test.others) < shown && !slices.Contains(test.others, cell):
				test.others = append(test.others, strings.Clone(cell))
			}
		}
	}
	return done
}

// meansNothing recognizes what databases, programs and people write in a cell that has no value.
func meansNothing(cell string) bool {
	return slices.Contains([]string{"null", `\n`, "none", "nan", "nat", "na", "<na>", "n/a", "#n/a", "-", "false", "[]", "{}"}, strings.ToLower(cell))
}

// noteUnmatchedConditions warns of a --done-if that matches no row. It may have a typing error, which would make finished work run again.
func (r *reader) noteUnmatchedConditions() {
	for _, test := range r.doneIf {
		if !test.matched && len(test.others) > 0 {
			var quoted []string
			for _, value := range test.others {
				quoted = append(quoted, quote(value))
			}
			r.noteLoss("--done-if matches no row by the column %q, which has values such as %s", test.cell.name, strings.Join(quoted, ", "))
		}
	}
}
