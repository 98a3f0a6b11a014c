package backlogfile

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"

	"raftboard/internal/system/lazyregexp"
)

// A survey is a pass over the XML of a workbook, before the library excelize reads its cells. It measures the rows,
// collects merges, links and hidden cells, and counts the cells whose stored value differs from what the sheet shows.

// bookSurvey has what the sheets of a workbook share.
type bookSurvey struct {
	*archive
	sheetParts map[string]string // by the sheet's name
	stale      bool              // a spreadsheet program would not trust the results of the formulas
	texts      []textFacts
	styleSheet styleSheet
	styles     []cellStyle
}

func surveyBook(a *archive) (*bookSurvey, error) {
	b := &bookSurvey{archive: a, sheetParts: map[string]string{}}
	relations, err := a.relations(a.main)
	visit := func(e element) error {
		switch e.Name.Local {
		case "sheet":
			b.sheetParts[e.attribute("name")] = partName(a.main, relations[e.attribute("id")].target)
		case "calcPr":
			completed := e.attribute("calcCompleted")
			wasCutShort := completed != "" && !isTrue(completed)
			b.stale = isTrue(e.attribute("fullCalcOnLoad")) || e.attribute("calcMode") == "manual" || wasCutShort
		case "styleSheet":
			return e.decode(&b.styleSheet)
		case "si":
			var text richText
			err := e.decode(&text)
			b.texts = append(b.texts, text.facts())
			return err
		}
		return nil
	}
	err = errors.Join(err, a.eachElement(a.main, visit), a.eachElement("xl/sharedstrings.xml", visit))
	// The styles are read as one element, without the usual limit on its size. Years of copying between workbooks leave very many.
	unbounded := *a
	unbounded.elementBytes = a.unpacked
	err = errors.Join(err, unbounded.eachElement("xl/styles.xml", visit))
	b.styles = b.styleSheet.cellStyles()
	return b, err
}

// sheetSurvey is what a pass over a sheet finds before the library builds any of its rows.
type sheetSurvey struct {
	book          *bookSurvey
	relations     map[string]relation
	stale         bool
	bytes         int64 // of all cells; many can share one long text
	longLine      int   // the first row that takes more than a row may, or 0
	hiddenRows    map[int]bool
	hiddenColumns []bool
	merges, links areas
	found         [differenceCount]cellTally

	line, column int // of the last cell; columns count from 0
	lineBytes    int64
	rule         area // of the conditional format that is being read
}

func (b *bookSurvey) surveySheet(name string) (s *sheetSurvey, err error) {
	part := b.sheetParts[name]
	s = &sheetSurvey{book: b, stale: b.stale, hiddenRows: map[int]bool{}, hiddenColumns: make([]bool, maxColumns)}
	if s.relations, err = b.relations(part); err != nil {
		return nil, err
	}
	if err := b.eachElement(part, s.visit); err != nil {
		return nil, err
	}
	if !s.stale {
		s.found[staleResult] = cellTally{}
	}
	for _, related := range s.relations {
		if related.kind == "comments" || related.kind == "drawing" { // a threaded comment is stored as a plain one too
			// These parts hold no cell. If one is damaged, the user only misses the note that comments or pictures are not posted.
			_ = b.eachElement(partName(part, related.target), s.visitAttachment)
		}
	}
	return s, nil
}

func (s *sheetSurvey) visitAttachment(e element) error {
	switch e.Name.Local {
	case "comment":
		at := areaOf(e.attribute("ref"))
		s.found[commented].add(at.top, at.left)
	case "twoCellAnchor", "oneCellAnchor", "absoluteAnchor":
		var anchor struct {
			Row    int `xml:"from>row"`
			Column int `xml:"from>col"`
		}
		err := e.decode(&anchor)
		s.found[drawn].add(anchor.Row+1, anchor.Column)
		return err
	}
	return nil
}

func (s *sheetSurvey) visit(e element) error {
	number := func(name string) int {
		n, _ := strconv.Atoi(e.attribute(name))
		return n
	}
	// A row or a column is also hidden if its height or width is 0.
	isHidden := func(sizeAttribute string) bool {
		n, err := strconv.ParseFloat(e.attribute(sizeAttribute), 64)
		return isTrue(e.attribute("hidden")) || err == nil && n == 0
	}
	switch e.Name.Local {
	case "c": // a cell, whose attribute "s" is the index of its style
		return s.visitCell(e, elementAt(s.book.styles, number("s")))
	case "row":
		// The library excelize joins a row whose number is out of order to the row before it.
		if line := number("r"); line != 0 && line <= s.line {
			s.found[misplaced].add(line, 0)
		} else {
			s.line = max(line, s.line+1) // a row without a number follows the last one
			s.lineBytes = 0
		}
		s.column = -1
		if isHidden("ht") {
			s.hiddenRows[s.line] = true
		}
	case "col":
		first := max(number("min"), 1)
		last := min(number("max"), maxColumns)
		if isHidden("width") {
			for i := first; i <= last; i++ {
				s.hiddenColumns[i-1] = true
			}
		}
	case "sheetCalcPr":
		s.stale = s.stale || isTrue(e.attribute("fullCalcOnLoad"))
	case "mergeCell":
		s.merges.add(areaOf(e.attribute("ref")))
	case "hyperlink":
		link := areaOf(e.attribute("ref"))
		link.text = s.relations[e.attribute("id")].target
		if e.attribute("location") != "" {
			link.text += "#" + e.attribute("location")
		}
		s.links.add(link)
	case "conditionalFormatting":
		first, _, _ := strings.Cut(e.attribute("sqref"), " ")
		s.rule = areaOf(first)
	case "cfRule": // a rule of a conditional format, whose attribute "dxfId" is the index of its style
		style := elementAt(s.book.styleSheet.Conditional, number("dxfId"))
		if e.attribute("dxfId") != "" && (style.Format != nil || style.Font.differences() != 0) {
			s.found[conditionalFormat].add(s.rule.top, s.rule.left)
		}
	}
	return nil
}

// volatileFormula is a constant: it matches a formula whose result changes although its workbook does not.
var volatileFormula = lazyregexp.New(`(?i)\b(NOW|TODAY|RAND|RANDBETWEEN|RANDARRAY)\(|\[\d+\][^!"]*!`)

// literalLink is a constant: it matches a HYPERLINK formula whose address is written out, and captures that.
var literalLink = lazyregexp.New(`(?i)^\s*=?HYPERLINK\(\s*"([^"]*)"\s*[,)]`)

// escapedCharacter is a constant: it matches an escape, which the library does not decode in a formula's result.
var escapedCharacter = lazyregexp.New(`_x[[:xdigit:]]{4}_`)

func (s *sheetSurvey) visitCell(e element, style cellStyle) error {
	var cell struct {
		Formula *string   `xml:"f"`
		Values  []string  `xml:"v"`
		Inline  *richText `xml:"is"`
	}
	if err := e.decode(&cell); err != nil {
		return err
	}
	previous := s.column
	s.column++
	if column, _, err := excelize.CellNameToCoordinates(e.attribute("r")); err == nil {
		s.column = column - 1
	}
	kind := e.attribute("t")
	value := elementAt(cell.Values, len(cell.Values)-1)
	text := textFacts{bytes: uint32(len(value))}
	if kind == "s" && value != "" { // the value is the index of a text that the workbook's cells share
		i, _ := strconv.Atoi(strings.TrimSpace(value))
		if i < 0 || i >= len(s.book.texts) { // the library would read an empty cell
			return fmt.Errorf("a cell in row %d refers to a text that the workbook does not have", s.line)
		}
		text = s.book.texts[i]
	} else if cell.Inline != nil {
		text = cell.Inline.facts()
	}
	s.bytes += int64(text.bytes)
	s.lineBytes += int64(text.bytes)
	if s.lineBytes > s.book.elementBytes && s.longLine == 0 {
		s.longLine = s.line
	}
	found := text.found
	if text.bytes > 0 {
		found |= style.font | style.ofValue(kind, value)
		found.setIf(misplaced, s.column <= previous)
	}
	// A formula has a stored result if the cell has content. An empty text (type "str") counts too, but an empty number does not.
	if cell.Formula != nil {
		hasResult := text.bytes > 0 || kind == "str" && len(cell.Values) > 0
		found |= s.visitFormula(*cell.Formula, hasResult)
	}
	for d := range s.found {
		if found&(1<<d) != 0 {
			s.found[d].add(s.line, s.column)
		}
	}
	return nil
}

func (s *sheetSurvey) visitFormula(formula string, hasResult bool) (found differences) {
	found.setIf(uncomputed, !hasResult)
	// Every result is counted as stale for now. surveySheet drops that count at the end, unless the sheet needs recalculating.
	found.setIf(staleResult, hasResult)
	found.setIf(volatileResult, hasResult && volatileFormula.MatchString(formula))
	if link := literalLink.FindStringSubmatch(formula); link != nil {
		s.links.add(area{top: s.line, bottom: s.line, left: s.column, right: s.column, text: link[1]})
	} else {
		found.setIf(linkFormula, strings.Contains(strings.ToUpper(formula), "HYPERLINK("))
	}
	return found
}

// ofValue tells how a cell's posted value differs from what the sheet shows. kind and value are the cell's type and content in the XML:
// "e" is an error, "s", "str" and "inlineStr" are texts, and "n" or no type is a number.
func (s cellStyle) ofValue(kind, value string) (found differences) {
	switch kind {
	case "e":
		found.setIf(errorValue, true)
	case "s", "str", "inlineStr":
		found.setIf(numberFormat, s.changesText)
		found.setIf(escapedText, escapedCharacter.MatchString(value))
	case "", "n":
		if n, err := strconv.ParseFloat(value, 64); err == nil {
			return s.ofNumber(n)
		}
	}
	return found
}
