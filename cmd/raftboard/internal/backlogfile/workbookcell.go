package backlogfile

import (
	"encoding/xml"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/xuri/excelize/v2"

	"raftboard/internal/lazyregexp"
)

// The kinds of number that do not become plain digits.
const (
	kindDate     = "date"
	kindDateTime = "moment"
	kindTime     = "clock"
	kindDuration = "elapsed"
)

func isTimeKind(kind string) bool {
	switch kind {
	case kindDate, kindDateTime, kindTime, kindDuration:
		return true
	}
	return false
}

const lastDay = 2_958_465 // 9999-12-31

// cellReader turns cells into text that does not depend on the locale or on how many digits a cell shows.
//
// The rows that the library excelize returns do not say whether a number is a date. So each date or time format of the workbook is
// replaced with a format that prints only its kind, such as "date", and every cell is read both as stored and as formatted.
type cellReader struct {
	epoch time.Time
}

func newCellReader(book *excelize.File) (*cellReader, error) {
	props, err := book.GetWorkbookProps()
	if err != nil {
		return nil, err
	}
	c := &cellReader{epoch: time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)}
	if props.Date1904 != nil && *props.Date1904 {
		c.epoch = time.Date(1904, 1, 1, 0, 0, 0, 0, time.UTC)
	}
	styles := book.Styles
	if styles == nil || styles.CellXfs == nil {
		return c, nil
	}
	codes := map[int]string{}
	if styles.NumFmts != nil {
		for _, format := range styles.NumFmts.NumFmt {
			codes[format.NumFmtID] = format.FormatCode
		}
	}
	replaced := map[int]bool{}
	formats := []byte("<numFmts>")
	for i, style := range styles.CellXfs.Xf {
		if style.NumFmtID == nil {
			continue
		}
		id := *style.NumFmtID
		code := codes[id]
		if kind := kindOf(id, code); kind != "" {
			code = fmt.Sprintf(`"%s";"%[1]s";"%[1]s"`, kind)
		} else if padsWithZeros := len(code) >= 2 && strings.Trim(code, "0") == ""; !padsWithZeros {
			// Drop the format. Only one such as 00000 is kept, because it gives an id its leading zeros.
			styles.CellXfs.Xf[i].NumFmtID = nil
			continue
		}
		if !replaced[id] {
			replaced[id] = true
			formats = fmt.Appendf(formats, "<numFmt numFmtId='%d' formatCode='%s'/>", id, code)
		}
	}
	styles.NumFmts = nil // its type is not exported, so only the decoder can make a new one
	return c, xml.Unmarshal(append(formats, "</numFmts>"...), &styles.NumFmts)
}

// elapsedCode is a constant: it matches the part of a number format that counts beyond a day.
var elapsedCode = lazyregexp.New(`\[(h+|m+|s+)\]`)

// literalCode is a constant: it matches the parts of a number format that stand for no digit.
var literalCode = lazyregexp.New(`"[^"]*"|[\\_*].|\[[^\]]*\]`)

// digitCode is a constant: it matches the parts of a number format that show the cell as a number or as text.
var digitCode = lazyregexp.New(`[0#?@]|general|standard`)

// clockCode is a constant: it matches what makes a format a date or time although it has zeros, as ss.000 and h:00 do.
var clockCode = lazyregexp.New(`yy|\b[dmhs]*(dd|hh|ss)[dmhs]*\b|\b[hm]+:[0ms]|\bs[.,]0`)

// dateLetters returns a date or time format without its literal text, or "" for a format of numbers. elapsed is true if the format
// counts beyond a day, as [h]:mm does.
//
// Programs write units without quotes, as in 0.00 USD, so letters alone prove nothing. A format has sections that are separated by
// semicolons. The first section that shows an ordinary value decides.
func dateLetters(code string) (letters string, elapsed bool) {
	bare := literalCode.ReplaceAllStringFunc(strings.ToLower(code), func(literal string) string {
		switch {
		case literal[0] == '[' && elapsedCode.MatchString(literal):
			elapsed = true
			return strings.Trim(literal, "[]")
		case strings.HasPrefix(literal, "[="):
			return "="
		}
		return " "
	})
	for section := range strings.SplitSeq(bare, ";") {
		switch {
		// A section with a condition such as [=0] applies to a single value, so it is skipped.
		case strings.Contains(section, "="):
		case digitCode.MatchString(section) && !clockCode.MatchString(section):
			return "", false
		case strings.ContainsAny(section, "ymdhs"):
			return bare, elapsed
		}
	}
	return "", false
}

// kindOf classifies a number format by its code, or without one by its id in ECMA-376.
func kindOf(id int, code string) string {
	letters, elapsed := dateLetters(code)
	hasTime := strings.ContainsAny(letters, "hs")
	among := func(first, last int) bool { return code == "" && first <= id && id <= last }
	switch {
	case among(46, 46), elapsed:
		return kindDuration
	case among(22, 22), hasTime && strings.ContainsAny(letters, "yd"):
		return kindDateTime
	case among(18, 21), among(32, 35), among(45, 47), hasTime:
		return kindTime
	case among(14, 17), among(27, 36), among(50, 58), strings.ContainsAny(letters, "ymd"):
		return kindDate
	}
	return ""
}

// text returns a cell, given what the workbook stores and what the replaced format makes of it.
func (c *cellReader) text(stored, formatted string) string {
	if stored == formatted {
		return strings.ReplaceAll(stored, "\r\n", "\n")
	}
	number, err := strconv.ParseFloat(stored, 64)
	kind := strings.TrimPrefix(formatted, "-")
	switch {
	case err != nil: // a date that is stored in ISO 8601
		return stored
	case formatted == "TRUE", formatted == "FALSE":
		return formatted
	case math.Abs(number) <= lastDay && isTimeKind(kind):
		return c.timeText(number, kind)
	case strings.TrimLeft(formatted, "0") == strings.TrimLeft(stored, "0"): // the format has only added leading zeros
		return formatted
	case math.Abs(number) >= 1e15 && !strings.ContainsAny(stored, ".eE"): // another program wrote more digits than a float has
		return stored
	}
	return strconv.FormatFloat(number, 'f', -1, 64)
}

// timeText writes a number of days as in ISO 8601, to the millisecond.
func (c *cellReader) timeText(days float64, kind string) string {
	const dayMs, clock = 24 * 60 * 60 * 1000, "15:04:05.999"
	ms := int64(math.Round(days * dayMs))
	if kind == kindDuration {
		sign := ""
		if ms < 0 {
			sign, ms = "-", -ms
		}
		return fmt.Sprintf("%s%d:%s", sign, ms/3_600_000, time.UnixMilli(ms).UTC().Format("04:05.999"))
	}
	at := time.UnixMilli(c.epoch.UnixMilli() + ms).UTC()
	// Spreadsheets count a 29 February 1900, which did not exist, so the days before it are off by one.
	if c.epoch.Year() < 1900 && 1 <= days && days < 60 {
		at = at.AddDate(0, 0, 1)
	}
	switch {
	case kind == kindTime && 0 <= ms && ms < dayMs:
		return at.Format(clock)
	case kind == kindDate && ms%dayMs == 0:
		return at.Format(time.DateOnly)
	}
	return at.Format(time.DateOnly + " " + clock)
}
