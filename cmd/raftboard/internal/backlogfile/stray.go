package backlogfile

import (
	"slices"
	"strings"
)

// StrayRows says what becomes of a row that may be no data: a repeated header, a line below the header, a row of units or a row of totals.
// Without it, such a row is refused.
type StrayRows string

// The choices.
const (
	StraySkip StrayRows = "skip"
	StrayKeep StrayRows = "keep"
)

// skipsStray tells whether a row is to be left out as no data.
func (t *table) skipsStray(rec record, isFirst bool) (bool, error) {
	if t.r.opts.StrayRows == StrayKeep {
		return false, nil
	}
	var looks string
	switch below := t.rows.peek(1); {
	case repeatsNames(rec.cells, t.names):
		looks = "repeats the names of the columns"
	case isFirst && !t.markdown && isUnderline(rec.cells):
		looks = "looks like a line below the header"
	case isFirst && len(below) == 1 && isUnitsAbove(rec.cells, below[0].cells):
		looks = "looks like units"
	case !isFirst && len(below) == 0 && isTotals(rec.cells):
		looks = "looks like totals"
	default:
		return false, nil
	}
	if t.r.opts.StrayRows == StraySkip {
		t.strays.add(rec.line)
		return true, nil
	}
	return false, errorAt(rec.line, "to leave out such rows, add --stray-rows skip; if they are data, add --stray-rows keep", "the row %s", looks)
}

func repeatsNames(cells, names []string) bool {
	return slices.EqualFunc(cells[:width(cells)], names[:width(names)], func(cell, name string) bool {
		// In files that were joined with cat, each header may have a byte order mark, behind which a quote is text.
		if rest, marked := strings.CutPrefix(cell, byteOrderMark); marked {
			cell = strings.Trim(rest, `"`)
		}
		return strings.EqualFold(strings.TrimSpace(cell), strings.TrimSpace(name))
	})
}

// isUnderline tells whether a row has only hyphens, as database shells print them, and the colons that Markdown may add.
func isUnderline(cells []string) bool {
	text := strings.Join(cells, "")
	return strings.Contains(text, "-") && strings.Trim(text, "-: ") == ""
}

// isUnitsAbove tells whether a row has no label in its first cell, unlike the row below it, and otherwise has text only above numbers.
func isUnitsAbove(cells, below []string) bool {
	for i, cell := range cells {
		isAboveNumber := i < len(below) && number.MatchString(below[i])
		isUnit := isAboveNumber && !number.MatchString(cell) && !meansNothing(cell)
		if !isBlank(cell) && !isUnit {
			return false
		}
	}
	return isBlank(cells[0]) && !isBlank(below[0])
}

// isTotals tells whether a row has a label such as "Total", and otherwise only numbers.
func isTotals(cells []string) bool {
	filled := slices.DeleteFunc(slices.Clone(cells), isBlank)
	hasLabel := slices.Contains([]string{"total", "totals", "grandtotal"}, strings.TrimSuffix(foldName(filled[0]), ":"))
	return hasLabel && len(filled) > 1 && !slices.ContainsFunc(filled[1:], func(cell string) bool { return !number.MatchString(cell) })
}
