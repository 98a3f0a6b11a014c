package backlogfile

import (
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// Options say how to read a file. Only Key is required.
type Options struct {
	Name         string // the file's name, whose extension suggests the format
	Format       Format // "" detects it
	Encoding     string // a WHATWG label; "" detects it, and a byte order mark overrides it
	HeaderLine   int    // of a table; 0 detects it
	Key          Template
	PriorityFrom string // a column
	NeedsFrom    string // a column
}

// File holds one item for each row, in the file's order.
type File struct {
	Format Format
	Items  []*boardpb.Item
	Lines  []int    // the line in which each item's row starts
	Notes  []string // guesses that the user should see
}

// limits bound the memory that a file can take. The items have a limit of their own, because
// every value repeats the column names.
type limits struct{ fileBytes, itemBytes, rows int }

// Read turns the whole input into items with valid, distinct keys. A fault in the input is an *Error.
func Read(in io.Reader, opts Options) (*File, error) {
	return read(in, opts, limits{fileBytes: 256 << 20, itemBytes: 512 << 20, rows: 2_000_000})
}

type reader struct {
	opts   Options
	limits limits
	file   File

	names               []string  // the columns of the current row
	columns             []*column // all of the following that are not nil
	keyColumns          []*column // one for each placeholder; nil for a built-in
	priority, needs, id *column

	itemBytes int
	lineByKey map[string]int
	rowsByID  map[string][]int
}

func read(in io.Reader, opts Options, lim limits) (*File, error) {
	r := newReader(opts, lim)
	text, err := r.readText(in)
	if err != nil {
		return nil, err
	}
	text = withoutCodeFence(text)
	if r.file.Format = opts.Format; opts.Format == "" {
		if r.file.Format, err = r.detectFormat(text); err != nil {
			return nil, err
		}
	}
	switch r.file.Format {
	case CSV, TSV:
		err = r.readTable(text, r.file.Format)
	case JSON, JSONLines:
		err = r.readJSON(text, r.file.Format)
	case Lines:
		err = r.readLines(text)
	default:
		err = fmt.Errorf("the format %q is unknown", r.file.Format)
	}
	if err == nil && len(r.file.Items) > 0 {
		err = r.checkColumns(0)
	}
	if err == nil && r.needs != nil {
		err = r.resolveNeeds()
	}
	if err != nil {
		return nil, err
	}
	file := r.file // a copy, so that the reader's maps can be freed
	return &file, nil
}

func newReader(opts Options, lim limits) *reader {
	r := &reader{opts: opts, limits: lim, lineByKey: map[string]int{}, rowsByID: map[string][]int{}}
	r.keyColumns = make([]*column, len(opts.Key.placeholders))
	for i, p := range opts.Key.placeholders {
		if p.isColumn() {
			r.keyColumns[i] = r.use(p.name)
		}
	}
	if opts.NeedsFrom != "" {
		if len(r.columns) == 1 {
			r.id = r.columns[0]
		} else {
			r.id = r.use("id")
			r.id.optional = true
		}
		r.needs = r.use(opts.NeedsFrom)
	}
	if opts.PriorityFrom != "" {
		r.priority = r.use(opts.PriorityFrom)
	}
	return r
}

func (r *reader) note(format string, args ...any) {
	r.file.Notes = append(r.file.Notes, fmt.Sprintf(format, args...))
}

// add makes the item of a row. The cells are in the order of the names that locate got last.
func (r *reader) add(line int, value []byte, cells []string) error {
	if len(r.file.Items) == r.limits.rows {
		return errorAt(line, splitHint, "the input has more than %d rows", r.limits.rows)
	}
	key, err := r.keyOf(line, value, cells)
	if err != nil {
		return err
	}
	if first, taken := r.lineByKey[key]; taken {
		return errorAt(line, "remove one of the rows, or add {@row} to --key", "the key %s is also the key of line %d", key, first)
	}
	r.lineByKey[key] = line
	item := &boardpb.Item{Key: key, Value: value, Needs: splitNeeds(r.needs.in(cells))}
	if r.itemBytes += len(value) + len(key)*(1+len(item.Needs)); r.itemBytes > r.limits.itemBytes {
		return errorAt(line, splitHint, "the items take more than %d bytes", r.limits.itemBytes)
	}
	if cell := r.priority.in(cells); cell != "" {
		// Data frames and spreadsheets write 3 as 3.0 or 3,0.
		n, err := strconv.ParseFloat(strings.Replace(cell, ",", ".", 1), 64)
		if err != nil || n < 0 || n > 9 || n != math.Trunc(n) {
			return errorAt(line, "0 is claimed first; an empty cell takes --priority, or 5",
				"the priority %s is not a whole number from 0 to 9", quote(cell))
		}
		item.Priority = new(uint32(n))
	}
	if id := r.id.in(cells); id != "" {
		r.rowsByID[id] = append(r.rowsByID[id], len(r.file.Items))
	}
	r.file.Items, r.file.Lines = append(r.file.Items, item), append(r.file.Lines, line)
	return nil
}
