package backlogfile

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Options say how to read a file. Only Key is required.
type Options struct {
	Name         string  // the file's name, whose extension suggests the format
	Format       Format  // "" detects it
	Encoding     string  // a WHATWG label; "" detects it, and a byte order mark overrides it
	HeaderLine   int     // of a table; 0 detects it
	Delimiter    string  // of a table: one byte, which is "\n" for a single column; "" detects it
	Quoting      Quoting // of a table; "" is QuotingStandard, but refuses a file that may have none
	Sheet        string  // of a workbook; "" takes the only one with data
	RowsFrom     string  // the path of the array inside a JSON object that holds the rows
	Key          Template
	PriorityFrom string // a column
	NeedsFrom    string // a column
	AfterFrom    string // a column
	AssigneeFrom string // a column
}

// File holds one item for each row, in the file's order.
type File struct {
	Format Format
	Items  []*boardpb.Item
	Lines  []int    // the line in which each item's row starts
	Notes  []string // guesses that the user should see
	Losses []string // the notes that tell of data which was changed or left out
	// KeyOfID makes the key of an item that is not in the file. It is nil if an id is not enough for that.
	KeyOfID func(id string) string
}

// limits bound the memory that a file can take. The items have a limit of their own, because
// every value repeats the column names.
type limits struct {
	fileBytes, itemBytes int64
	anyExpansionBytes    int64 // up to this size, a packed file may exceed maxExpansion
	rows                 int
}

// Read turns the whole input into items with valid, distinct keys. A fault in the input is an *Error.
func Read(in io.Reader, opts Options) (*File, error) {
	return read(in, opts, limits{fileBytes: 2 << 30, itemBytes: 4 << 30, anyExpansionBytes: 256 << 20, rows: 5_000_000})
}

type reader struct {
	opts   Options
	limits limits
	file   File

	names                                []string  // the columns of the current row
	columns                              []*column // all of the following that are not nil
	keyColumns                           []*column // one for each placeholder; nil for a built-in
	priority, needs, after, assignee, id *column

	itemBytes                          int64
	rowByKey                           map[string]int
	rowsByID                           map[string][]int
	equalRows, looseLinks, foldedNames tally
}

func read(in io.Reader, opts Options, lim limits) (*File, error) {
	r := newReader(opts, lim)
	raw, err := r.readBytes(in)
	if err == nil {
		err = r.readRows(raw)
	}
	if err == nil && len(r.file.Items) > 0 {
		err = r.checkColumns(0)
	}
	if err == nil && r.id != nil {
		err = r.resolveNeeds()
	}
	if err != nil {
		return nil, err
	}
	if r.equalRows.rows > 0 {
		r.noteLoss("rows that equal an earlier one get its key, so they are posted once (%v); {@row} in --key keeps them apart", r.equalRows)
	}
	if r.foldedNames.rows > 0 {
		r.note("names have neither capitals nor a leading @, so a cell such as @Ann assigns its row to ann (%v)", r.foldedNames)
	}
	file := r.file // a copy, so that the reader's maps can be freed
	return &file, nil
}

// readRows chooses the format, and reads the rows in it.
func (r *reader) readRows(raw string) error {
	r.file.Format = r.opts.Format
	if strings.HasPrefix(raw, zipMagic) || raw == "" && strings.HasSuffix(r.opts.Name, ".xlsx") {
		r.file.Format = XLSX
	} else if err := refuseBinary(raw); err != nil {
		return err
	}
	text, err := raw, error(nil)
	if r.file.Format != XLSX {
		if text, err = r.decode(raw); err != nil {
			return err
		}
		text = withoutCodeFence(text)
	}
	if r.file.Format == "" {
		if r.file.Format, err = r.detectFormat(text); err != nil {
			return err
		}
	}
	if err := r.checkOptions(); err != nil {
		return err
	}
	switch r.file.Format {
	case XLSX:
		return r.readWorkbook(raw)
	case CSV, TSV:
		return r.readTable(r.findLayout(text, r.file.Format))
	case JSON, JSONLines:
		return r.readJSON(text, r.file.Format)
	case Lines:
		return r.readLines(text)
	}
	return fmt.Errorf("the format %q is unknown", r.file.Format)
}

// checkOptions refuses an option that would have no effect in the file's format.
func (r *reader) checkOptions() error {
	format, flag := r.file.Format, ""
	switch isTable := format == CSV || format == TSV; {
	case r.opts.Sheet != "" && format != XLSX:
		flag = "--sheet"
	case r.opts.RowsFrom != "" && format != JSON && format != JSONLines:
		flag = "--rows-from"
	case r.opts.Delimiter != "" && !isTable:
		flag = "--delimiter"
	case r.opts.Quoting != "" && !isTable:
		flag = "--quoting"
	default:
		return nil
	}
	return errorAt(0, "leave it out, or name another format with --format", "%s does not apply to the format %s", flag, format)
}

func newReader(opts Options, lim limits) *reader {
	r := &reader{opts: opts, limits: lim, rowByKey: map[string]int{}, rowsByID: map[string][]int{}}
	r.keyColumns = make([]*column, len(opts.Key.placeholders))
	for i, p := range opts.Key.placeholders {
		if p.isColumn() {
			r.keyColumns[i] = r.use(p.name)
		}
	}
	if opts.NeedsFrom != "" || opts.AfterFrom != "" {
		if len(r.columns) == 1 {
			r.id = r.columns[0]
		} else {
			r.id = r.use("id")
			r.id.optional = true
		}
	}
	useIfNamed := func(name string) *column {
		if name == "" {
			return nil
		}
		return r.use(name)
	}
	r.needs, r.after = useIfNamed(opts.NeedsFrom), useIfNamed(opts.AfterFrom)
	r.priority, r.assignee = useIfNamed(opts.PriorityFrom), useIfNamed(opts.AssigneeFrom)
	return r
}

func (r *reader) note(format string, args ...any) {
	r.file.Notes = append(r.file.Notes, fmt.Sprintf(format, args...))
}

// noteLoss is note for a guess that changes data or leaves some out.
func (r *reader) noteLoss(format string, args ...any) {
	r.note(format, args...)
	r.file.Losses = append(r.file.Losses, fmt.Sprintf(format, args...))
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
	if first, taken := r.rowByKey[key]; taken {
		if r.opts.Key.hashes() && bytes.Equal(value, r.file.Items[first].Value) {
			r.equalRows.add(line)
			return nil
		}
		return errorAt(line, "remove one of the rows, or add {@row} to --key", "the key %s is also the key of line %d", key, r.file.Lines[first])
	}
	r.rowByKey[key] = len(r.file.Items)
	item := &boardpb.Item{Key: key, Value: value}
	if item.Needs, err = r.splitNeeds(line, r.needs.in(cells)); err != nil {
		return err
	}
	if item.After, err = r.splitNeeds(line, r.after.in(cells)); err != nil {
		return err
	}
	if item.Assignee, err = r.readAssignee(line, r.assignee.in(cells)); err != nil {
		return err
	}
	if r.itemBytes += int64(len(value) + len(item.Assignee) + len(key)*(1+len(item.Needs)+len(item.After))); r.itemBytes > r.limits.itemBytes {
		return errorAt(line, splitHint, "the items take more than %d bytes", r.limits.itemBytes)
	}
	if cell := r.priority.in(cells); cell != "" && !strings.EqualFold(cell, "NaN") { // an empty cell of a data frame
		// Data frames and spreadsheets write 3 as 3.0 or 3,0, and issue trackers as P3.
		n, err := strconv.ParseFloat(strings.Replace(strings.TrimPrefix(strings.ToLower(cell), "p"), ",", ".", 1), 64)
		if err != nil || n < 0 || n > 9 || n != math.Trunc(n) {
			return errorAt(line, "0 is claimed first; an empty cell takes --priority, or 5",
				"the priority %s is not a whole number from 0 to 9, or P0 to P9", quote(cell))
		}
		item.Priority = new(uint32(n))
	}
	if id := r.id.in(cells); id != "" {
		r.rowsByID[id] = append(r.rowsByID[id], len(r.file.Items))
	}
	r.file.Items, r.file.Lines = append(r.file.Items, item), append(r.file.Lines, line)
	return nil
}

// readAssignee returns the name in a cell, or "" if anybody may claim the row.
func (r *reader) readAssignee(line int, cell string) (string, error) {
	if cell == "" || cell == "NaN" { // an empty cell of a data frame; Nan and nan are names
		return "", nil
	}
	name := strings.ToLower(strings.TrimPrefix(cell, "@")) // as people and issue trackers write names
	if why := state.CheckName(name); why != "" {
		return "", errorAt(line, "write the one name that the worker has in its token or in --as; an empty cell takes --for, or lets anybody claim the row",
			"the row is for %s, which is no name: %s", quote(cell), why)
	}
	if name != cell {
		r.foldedNames.add(line)
	}
	return name, nil
}
