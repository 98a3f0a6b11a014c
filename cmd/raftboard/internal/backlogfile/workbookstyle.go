package backlogfile

import (
	"math"
	"strconv"
	"strings"

	"raftboard/internal/system/lazyregexp"
)

// This file reads the fonts and number formats of a workbook. It finds the cells whose stored value differs from
// what the sheet shows, so that the user can be told of those differences (workbooknotes.go).

// font has the properties that change what a text means.
type font struct {
	Strike *struct {
		Val string `xml:"val,attr"`
	} `xml:"strike"`
	Position struct {
		Val string `xml:"val,attr"`
	} `xml:"vertAlign"`
}

func (f font) differences() (found differences) {
	found.setIf(struckThrough, f.Strike != nil && (f.Strike.Val == "" || isTrue(f.Strike.Val)))
	found.setIf(raisedText, f.Position.Val == "superscript" || f.Position.Val == "subscript")
	return found
}

// richText is a shared or an inline string.
type richText struct {
	Text string `xml:"t"`
	Runs []struct {
		Font font   `xml:"rPr"`
		Text string `xml:"t"`
	} `xml:"r"`
}

// textFacts is what must be known of a text without keeping it.
type textFacts struct {
	bytes uint32
	found differences
}

// escapedHalf is a constant: it matches half of a surrogate pair in a workbook's escapes, which the library drops.
var escapedHalf = lazyregexp.New(`_x[dD][89a-fA-F][[:xdigit:]]{2}_`)

func (t richText) facts() (facts textFacts) {
	add := func(text string, f font) {
		facts.bytes += uint32(len(text))
		if strings.TrimSpace(text) != "" {
			facts.found |= f.differences()
			facts.found.setIf(escapedText, escapedHalf.MatchString(text))
		}
	}
	add(t.Text, font{})
	for _, run := range t.Runs {
		add(run.Text, run.Font)
	}
	return facts
}

// styleSheet is styles.xml.
type styleSheet struct {
	Formats []struct {
		ID   int    `xml:"numFmtId,attr"`
		Code string `xml:"formatCode,attr"`
	} `xml:"numFmts>numFmt"`
	Fonts []font `xml:"fonts>font"`
	Cells []struct {
		Format int `xml:"numFmtId,attr"`
		Font   int `xml:"fontId,attr"`
	} `xml:"cellXfs>xf"`
	Conditional []struct {
		Font   font      `xml:"font"`
		Format *struct{} `xml:"numFmt"`
	} `xml:"dxfs>dxf"`
}

// cellStyle says how a cell is shown. The zero value shows it as it is.
type cellStyle struct {
	font        differences
	changesText bool

	changesNumber bool // it adds a unit, scales the number or hides it
	rounds        bool
	decimals      int

	kind        string // which kind of date or time the cell shows; "" for a number
	partialDate bool   // it lacks the year or the day
}

func (s styleSheet) cellStyles() []cellStyle {
	// The built-in formats of ECMA-376 that show a plain number or a part of a date.
	codes := map[int]string{0: "general", 1: "0", 2: "0.00", 3: "#,##0", 4: "#,##0.00", 16: "d-mmm", 17: "mmm-yy",
		37: "#,##0", 38: "#,##0", 39: "#,##0.00", 40: "#,##0.00", 49: "@"}
	for _, format := range s.Formats {
		codes[format.ID] = strings.ToLower(format.Code)
	}
	styles := make([]cellStyle, len(s.Cells))
	for i, cell := range s.Cells {
		styles[i] = styleOf(cell.Format, codes[cell.Format])
		styles[i].font = elementAt(s.Fonts, cell.Font).differences()
	}
	// The library excelize never applies the first style, so a date in that style is read as a plain number.
	if len(styles) > 0 && styles[0].kind != "" {
		styles[0].kind, styles[0].changesNumber = "", true
	}
	return styles
}

// elementAt returns list[i], or the zero value if the index is out of range, as it may be in a damaged file.
func elementAt[T any](list []T, i int) (element T) {
	if 0 <= i && i < len(list) {
		return list[i]
	}
	return element
}

// layoutCode is a constant: it matches the parts of a number format that only pad or colour a cell.
var layoutCode = lazyregexp.New(`[_*].|\\? |\[[a-z]+\d*\]`)

// plainCode is a constant: it matches a number format that only groups and rounds digits, and captures the decimals.
var plainCode = lazyregexp.New(`^(?:0+$|[#,]*0(?:\.([0#]+))?(?:;\\?[-(][#,0.]+\\?\)?)?$)`)

// styleOf interprets a number format, given its id and its code in lower case.
func styleOf(id int, code string) cellStyle {
	s := cellStyle{kind: kindOf(id, code)}
	letters := literalCode.ReplaceAllString(code, "")
	s.partialDate = code != "" && (!strings.Contains(letters, "y") || !strings.Contains(letters, "d"))
	code = layoutCode.ReplaceAllString(code, "")
	// A code has up to four sections: for positive numbers, negative numbers, zero and text. An @ stands for the cell's text.
	sections := strings.Split(code, ";")
	last := sections[len(sections)-1]
	s.changesText = last != "@" && (len(sections) == 4 || strings.Contains(last, "@"))
	if plain := plainCode.FindStringSubmatch(code); plain != nil {
		s.rounds, s.decimals = true, len(plain[1])
	} else {
		s.changesNumber = code != "general" && code != "@"
	}
	return s
}

// ofNumber tells how a number, as the sheet shows it in this style, differs from the text that is posted for it.
func (s cellStyle) ofNumber(n float64) (found differences) {
	survives := func(format byte, digits int) bool {
		shown, _ := strconv.ParseFloat(strconv.FormatFloat(n, format, digits, 64), 64)
		return shown == n
	}
	switch s.kind {
	case "":
		formatChangesIt := s.changesNumber || s.rounds && !survives('f', s.decimals)
		// A spreadsheet shows at most 15 digits. Numbers from 1e15 on get a note of their own.
		found.setIf(numberFormat, formatChangesIt || math.Abs(n) < 1e15 && !survives('g', 15))
	case kindDuration:
		found.setIf(partialDate, math.Abs(n) > lastDay)
	case kindTime:
		found.setIf(partialDate, n < 0 || n >= 1)
	default:
		const leapDay1900 = 60 // which only spreadsheets have
		isNoDate := n < 1 || n > lastDay || math.Trunc(n) == leapDay1900
		hidesTime := s.kind == kindDate && n != math.Trunc(n)
		found.setIf(partialDate, s.partialDate || isNoDate || hidesTime)
	}
	return found
}
