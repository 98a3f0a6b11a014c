package backlogfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"

	"raftboard/internal/lazyregexp"
)

// The library excelize streams only the text of a sheet's cells. To tell of hidden columns, formulas, fonts, merges or links, it first
// builds the whole sheet in memory, at many times its size. It also builds a row however large that is. So a survey streams through
// the XML before the library does, measures the rows, and collects just those facts.

// bookSurvey has what the sheets of a workbook share.
type bookSurvey struct {
	*archive
	sheetParts map[string]string // by the sheet's name
	stale      bool              // a spreadsheet program would not trust the results of the formulas
	texts      []textFacts       // of the texts that cells refer to by their index
	styles     []Doubts          // of a filled cell, by the index of its style
}

func surveyBook(book *excelize.File, a *archive) (*bookSurvey, error) {
	b := &bookSurvey{archive: a, sheetParts: map[string]string{}, styles: doubtsOfStyles(book)}
	targets, err := a.targets(a.main)
	visit := func(e element) error {
		switch e.Name.Local {
		case "sheet":
			b.sheetParts[e.attribute("name")] = partName(a.main, targets[e.attribute("id")])
		case "calcPr":
			b.stale = isTrue(e.attribute("fullCalcOnLoad")) || !isTrue(cmp.Or(e.attribute("calcCompleted"), "true"))
		case "si":
			var text richText
			err := e.decode(&text)
			b.texts = append(b.texts, text.facts())
			return err
		}
		return nil
	}
	return b, errors.Join(err, a.eachElement(a.main, visit), a.eachElement("xl/sharedstrings.xml", visit))
}

func doubtsOfStyles(book *excelize.File) []Doubts {
	all := book.Styles
	if all == nil || all.CellXfs == nil {
		return nil
	}
	showsNothing := map[int]bool{}
	if all.NumFmts != nil {
		for _, format := range all.NumFmts.NumFmt {
			// A mask such as "***" in each of the four sections hides the value too.
			showsNothing[format.NumFmtID] = literalCode.ReplaceAllString(format.FormatCode, "") == ";;;" || format.FormatCode == ";;"
		}
	}
	doubts := make([]Doubts, len(all.CellXfs.Xf))
	for i, style := range all.CellXfs.Xf {
		doubts[i].setIf(blanked, style.NumFmtID != nil && showsNothing[*style.NumFmtID])
		if style.FontID == nil || all.Fonts == nil {
			continue
		}
		if font := elementAt(all.Fonts.Font, *style.FontID); font != nil {
			doubts[i].setIf(struck, font.Strike != nil && font.Strike.Value())
			doubts[i].setIf(raised, font.VertAlign != nil && isRaised(font.VertAlign.Value()))
		}
	}
	return doubts
}

func isRaised(position string) bool { return position == "superscript" || position == "subscript" }

// elementAt returns list[i], or the zero value if the index is out of range, as it may be in a damaged file.
func elementAt[T any](list []T, i int) (element T) {
	if 0 <= i && i < len(list) {
		return list[i]
	}
	return element
}

// richText is a shared or an inline string. Each of its runs has a font of its own.
type richText struct {
	Text string `xml:"t"`
	Runs []struct {
		Strike   *fontProperty `xml:"rPr>strike"`
		Position fontProperty  `xml:"rPr>vertAlign"`
		Text     string        `xml:"t"`
	} `xml:"r"`
}

type fontProperty struct {
	Value string `xml:"val,attr"`
}

// textFacts is what must be known of a text without keeping it.
type textFacts struct {
	bytes  uint32
	doubts Doubts
	filled bool // it is more than white space
}

// escape is a constant: it matches the code with which a workbook stores a UTF-16 unit that XML may not have.
var escape = lazyregexp.New(`_x[[:xdigit:]]{4}_`)

func (t richText) facts() (facts textFacts) {
	// The library decodes the escapes of a text, but drops the halves of a surrogate pair.
	isSurrogate := func(code string) bool {
		return "_XD800_" <= strings.ToUpper(code) && strings.ToUpper(code) <= "_XDFFF_"
	}
	add := func(text string, doubts Doubts) {
		facts.bytes += uint32(len(text))
		if strings.TrimSpace(text) != "" {
			doubts.setIf(escaped, slices.ContainsFunc(escape.FindAllString(text, -1), isSurrogate))
			facts.doubts |= doubts
			facts.filled = true
		}
	}
	add(t.Text, 0)
	for _, run := range t.Runs {
		var doubts Doubts
		doubts.setIf(struck, run.Strike != nil && isTrue(cmp.Or(run.Strike.Value, "true")))
		doubts.setIf(raised, isRaised(run.Position.Value))
		add(run.Text, doubts)
	}
	return facts
}

// sheetSurvey is what a pass over a sheet finds before the library builds any of its rows.
type sheetSurvey struct {
	book          *bookSurvey
	name          string
	targets       map[string]string
	hasData       bool
	stale         bool
	bytes         int64 // of all cells; many can share one long text
	longLine      int   // the first row that takes more than a row may, or 0
	hiddenRows    map[int]bool
	hiddenColumns []bool
	merges, links areas
	settled       Doubts // by the flags
	doubtful      []doubtfulCell

	line, column int // of the last cell; columns count from 0
	lineBytes    int64
}

func (b *bookSurvey) sheet(name string, opts Options) (s *sheetSurvey, err error) {
	part := b.sheetParts[name]
	if b.parts[part] == nil {
		return nil, fmt.Errorf("the sheet %s is missing", quote(name))
	}
	s = &sheetSurvey{book: b, name: name, hiddenRows: map[int]bool{}, hiddenColumns: make([]bool, maxColumns), settled: opts.AsStored}
	s.settled.setIf(hiddenRow|hiddenColumn, opts.SkipHidden)
	s.settled.setIf(computedLink, !opts.Links)
	if s.targets, err = b.targets(part); err != nil {
		return nil, err
	}
	if err := b.eachElement(part, s.visit); err != nil {
		return nil, err
	}
	// A sheet says only behind its cells that it needs recalculating. That is rare, so it is then surveyed again.
	if s.stale && !b.stale {
		staleBook := *b
		staleBook.stale = true
		return staleBook.sheet(name, opts)
	}
	return s, nil
}

func (s *sheetSurvey) visit(e element) error {
	number := func(name string) int {
		n, _ := strconv.Atoi(e.attribute(name))
		return n
	}
	// A row or a column is also hidden if its height or width is 0.
	isHidden := func(sizeAttribute string) bool {
		n, err := strconv.ParseFloat(cmp.Or(e.attribute(sizeAttribute), "1"), 64)
		return isTrue(e.attribute("hidden")) || err == nil && n == 0
	}
	switch e.Name.Local {
	case "c":
		return s.visitCell(e)
	case "row":
		line := cmp.Or(number("r"), s.line+1)
		if line <= s.line { // the library would join it to the row before it
			return fmt.Errorf("row %d is stored out of order", line)
		}
		s.line, s.column, s.lineBytes = line, -1, 0
		if isHidden("ht") {
			s.hiddenRows[s.line] = true
		}
	case "col":
		if isHidden("width") {
			for i := max(number("min"), 1); i <= min(number("max"), maxColumns); i++ {
				s.hiddenColumns[i-1] = true
			}
		}
	case "sheetCalcPr":
		s.stale = isTrue(e.attribute("fullCalcOnLoad"))
	case "mergeCell":
		s.merges.add(areaOf(e.attribute("ref")))
	case "hyperlink":
		link := areaOf(e.attribute("ref"))
		link.text = s.targets[e.attribute("id")]
		if e.attribute("location") != "" {
			link.text += "#" + e.attribute("location")
		}
		s.links.add(link)
	}
	return nil
}

// formula is that of a cell. If other cells share it, Range names them all, and theirs is empty.
type formula struct {
	Text  string `xml:",chardata"`
	Range string `xml:"ref,attr"`
}

func (s *sheetSurvey) visitCell(e element) error {
	var cell struct {
		Style   int       `xml:"s,attr"`
		Formula *formula  `xml:"f"`
		Value   *string   `xml:"v"`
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
	var text textFacts
	switch kind := e.attribute("t"); {
	case cell.Inline != nil:
		text = cell.Inline.facts()
	case cell.Value == nil || *cell.Value == "":
	case kind == "s": // the value is the index of a shared text
		i, err := strconv.Atoi(strings.TrimSpace(*cell.Value))
		if err != nil || i < 0 || i >= len(s.book.texts) { // the library would read another text, or none
			return fmt.Errorf("a cell in row %d refers to a text that the workbook does not have", s.line)
		}
		text = s.book.texts[i]
	default:
		text = textFacts{bytes: uint32(len(*cell.Value)), filled: strings.TrimSpace(*cell.Value) != ""}
		text.doubts.setIf(escaped, escape.MatchString(*cell.Value)) // the library decodes none in a formula's result
	}
	if s.column >= maxColumns || text.filled && s.column <= previous { // the library would move it to another column
		return fmt.Errorf("a cell in row %d is stored out of order", s.line)
	}
	s.bytes += int64(text.bytes)
	s.lineBytes += int64(text.bytes)
	if s.lineBytes > s.book.elementBytes && s.longLine == 0 {
		s.longLine = s.line
	}
	doubts := text.doubts
	if cell.Formula != nil {
		// An empty text (type "str") is a result, but an empty number is none.
		hasResult := text.bytes > 0 || e.attribute("t") == "str" && cell.Value != nil
		doubts.setIf(noResult, !hasResult)
		doubts.setIf(staleResult, hasResult && s.book.stale)
		doubts |= s.visitLinkFormula(*cell.Formula)
	}
	if text.filled {
		doubts |= elementAt(s.book.styles, cell.Style)
	}
	if text.filled || doubts&noResult != 0 {
		s.hasData = true
		doubts.setIf(hiddenColumn, s.hiddenColumns[s.column])
		doubts.setIf(hiddenRow, s.hiddenRows[s.line])
	}
	s.doubt(doubts, s.line, s.column)
	return nil
}

// literalLink is a constant: it matches a HYPERLINK formula whose address is written out, and captures that.
var literalLink = lazyregexp.New(`(?i)^\s*=?HYPERLINK\(\s*"([^"]*)"\s*[,)]`)

// visitLinkFormula records the address of a HYPERLINK formula.
func (s *sheetSurvey) visitLinkFormula(f formula) Doubts {
	if !strings.Contains(strings.ToUpper(f.Text), "HYPERLINK(") {
		return 0
	}
	link := literalLink.FindStringSubmatch(f.Text)
	if link == nil {
		return computedLink
	}
	s.links.add(area{top: s.line, bottom: s.line, left: s.column, right: s.column, text: link[1]})
	if shared := areaOf(f.Range); shared.top != shared.bottom || shared.left != shared.right {
		return computedLink // the other cells would lack the link
	}
	return 0
}
