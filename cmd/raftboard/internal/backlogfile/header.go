package backlogfile

import (
	"slices"

	"raftboard/internal/system/lazyregexp"
)

// This file guesses the delimiter and the header line of a table from a sample of its first records.
// Records above the header are called titles.

const (
	delimiters = ",;\t|"
	// sampleRecords is how many records are searched for the header. Options.HeaderLine reaches further.
	sampleRecords = 100
	// sampleBytes ends the search earlier if the records are very long.
	sampleBytes = 16 << 20
	// maxTitleRecords is how many records may be taken for a title when no column name marks the header.
	maxTitleRecords = 10
)

// sepLine is a constant: it matches the line with which Excel is told the delimiter.
var sepLine = lazyregexp.New(`^"?(?i:sep)=([\t!#-~])"?[,;\t ]*\n`)

// record is a row of the sample that is not blank.
type record struct {
	line       int
	cells      []string
	afterBlank bool
	rest       scanner // reads what follows the record
}

// layout is one way to read the start of a table.
type layout struct {
	header   record
	titles   []record // records above the header
	named    int      // required columns that the header has
	sampled  int      // records of the sample below the header
	matching int      // the sampled records that are as wide as the header; 0 if the header has only one column
	err      error    // the fault that ended the sample
}

// score ranks layouts: first by the required columns found, then by having several columns, then by matching records, then by width.
func (l layout) score() []int {
	return []int{l.named, min(width(l.header.cells), 2), l.matching, width(l.header.cells)}
}

// findLayout tries each delimiter and keeps the one that explains the start of the text best.
func (r *reader) findLayout(text window, format Format) layout {
	s := scanner{window: text, line: 1, quoting: r.opts.Quoting}
	candidates := delimiters
	if format == TSV {
		candidates = "\t"
		// A file may be called TSV and have another delimiter. If the user has named columns, those names show which one is right.
		if len(r.required()) > 0 {
			candidates += delimiters
		}
	}
	if m := sepLine.FindStringSubmatch(s.view()); m != nil {
		s.skip(len(m[0]))
		s.line = 2
		candidates = m[1]
	}
	if r.opts.Delimiter != "" {
		candidates = r.opts.Delimiter
	}
	s.skipTo(r.opts.HeaderLine)
	var best layout
	for i := range len(candidates) {
		s.delimiter = candidates[i]
		l := r.layoutWith(s)
		// Unless it finds more of the required columns, a later delimiter is passed over in two cases. A lone column is no evidence
		// for it. And if most records fit the best header so far, that header must not become a title: the new delimiter
		// probably occurs only inside the cells.
		isLoneColumn := width(l.header.cells) < 2
		demotesHeader := len(l.titles) > len(best.titles) && 2*best.matching > best.sampled
		findsNoMoreNames := i > 0 && l.named <= best.named
		if findsNoMoreNames && (isLoneColumn || demotesHeader) {
			continue
		}
		if i == 0 || slices.Compare(l.score(), best.score()) > 0 {
			best = l
		}
	}
	return best
}

func (r *reader) layoutWith(s scanner) layout {
	sample, err := takeSample(s)
	l := layout{err: err}
	if len(sample) == 0 {
		return l
	}
	titles := 0
	if r.opts.HeaderLine == 0 {
		titles = countTitles(sample)
		// The shape gives only a first guess. A record that has more of the required columns is a better header.
		most := r.countNamed(sample[titles].cells)
		for i, rec := range sample {
			if n := r.countNamed(rec.cells); n > most {
				titles, most = i, n
			}
		}
	}
	l.titles, l.header = sample[:titles], sample[titles]
	l.named = r.countNamed(l.header.cells)
	columns := width(l.header.cells)
	for _, rec := range sample[titles+1:] {
		l.sampled++
		if columns > 1 && len(rec.cells) >= columns && width(rec.cells) <= len(l.header.cells) {
			l.matching++
		}
	}
	return l
}

func takeSample(s scanner) ([]record, error) {
	var sample []record
	for blank, size := false, int64(0); s.more() && len(sample) < sampleRecords && size < sampleBytes; {
		line, start := s.line, s.at
		cells, err := s.next(nil)
		if err != nil {
			return sample, err
		}
		if width(cells) > 0 {
			size += s.at - start
			cells = append(cells, make([]string, max(0, s.columns-len(cells)))...)
			sample = append(sample, record{line: line, cells: cells, afterBlank: blank, rest: s})
		}
		blank = width(cells) == 0
	}
	return sample, nil
}

// countNamed counts the required columns that are among the cells.
func (r *reader) countNamed(cells []string) (n int) {
	for _, name := range r.required() {
		if len(findColumn(cells, name)) > 0 {
			n++
		}
	}
	return n
}

// countTitles returns the number of records above the header, which it finds by its shape. Titles are narrower than the table,
// and either have only one cell each or are followed by a blank line.
func countTitles(sample []record) (titles int) {
	widest := 0
	for i, rec := range sample[:min(len(sample)-1, maxTitleRecords+1)] {
		columns := width(rec.cells)
		// rec is the header if the records above it look like titles, and most of those below it are as wide as rec.
		if columns > widest && (widest == 1 || rec.afterBlank) {
			below, asWide := sample[i+1:], 0
			for _, row := range below {
				if len(row.cells) >= columns {
					asWide++
				}
			}
			if 2*asWide > len(below) {
				titles = i
			}
		}
		widest = max(widest, columns)
	}
	return titles
}
