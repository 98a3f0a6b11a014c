package backlogfile

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"raftboard/client/keynames"
	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/cmd/raftboard/internal/userfile"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Options say how to read a file. Only Key is required.
type Options struct {
	Name         string    // the file's name, whose extension suggests the format
	Format       Format    // "" detects it
	Encoding     string    // a WHATWG label; "" is UTF-8, and a byte order mark overrides it
	HeaderLine   int       // of a table; 0 finds it
	Columns      []string  // the names for a table without a header, or in place of those in HeaderLine
	Delimiter    string    // of a table: one byte, which is "\n" for a single column; "" finds it
	Quoting      Quoting   // of a table; "" is like QuotingStandard, but refuses a file whose quotes may be ordinary text
	PadRows      bool      // a row with fewer cells than the header gets empty ones
	StrayRows    StrayRows // of a table
	Sheet        string    // of a workbook; "" takes the only one with data
	RowsFrom     string    // the path of the array inside a JSON object that holds the rows
	Key          Template
	PriorityFrom string      // a column
	NeedsFrom    []string    // columns
	AfterFrom    []string    // columns
	AssigneeFrom string      // a column
	AttachFrom   []string    // columns
	DoneIf       []Condition // a row that meets one of them becomes no item
	SharedKeys   bool        // rows may have the same key, and one that repeats both a key and its value is left out
	NoIgnore     bool        // a folder's files are read even if Git ignores them

	FillMerged bool   // every cell of a workbook's merged range gets the range's value
	Links      bool   // a cell's hyperlink becomes one more field
	SkipHidden bool   // hidden rows and columns are left out
	AsStored   Doubts // the kinds of doubtful cell in a workbook that are read as they are stored

	NoDisk func(cause error) // if set, it is called when a large input must stay in memory because no temporary file can be used

	// Stopped, if set, is called for each row, and its error ends the read.
	Stopped func() error
}

// limits bound the disk space and memory that a file can take. The items have a limit of their own, because
// every value repeats the column names.
type limits struct {
	fileBytes, itemBytes int64
	anyExpansionBytes    int64 // a packed file may unpack to this size whatever its ratio of compression; above it, maxExpansion applies
	rows                 int
	rowBytes             int // of one row in the file; far more than an item holds, because JSON may be indented
	memoryBytes          int // that a spool or a part of a workbook may take before it moves to disk
}

// Read turns the whole input into items with valid, distinct keys. A fault in the input is an *Error.
func Read(in io.Reader, opts Options) (*File, error) {
	return read(in, opts, usualLimits())
}

func usualLimits() limits {
	return limits{fileBytes: 2 << 30, itemBytes: 4 << 30, anyExpansionBytes: 256 << 20, rows: 5_000_000, rowBytes: 16 << 20, memoryBytes: 16 << 20}
}

// reader is the state of one Read. The parser of each format hands it rows through add, which makes the items.
type reader struct {
	opts   Options
	limits limits
	file   File
	sheet  *sheetLayout // nil unless the file is a workbook
	path   string       // of the current file of a folder

	onlyCounts bool // this reader only counts the rows, and makes no items

	spools []*spool.Spool
	record []byte

	names                  []string  // the columns of the current row
	columns                []*column // every column that the options name; the fields below point into it
	keyColumns             []*column // one for each placeholder of the key; nil for {@row} and {@hash}
	priority, assignee, id *column
	needs, after, attach   []*column
	doneIf                 []*doneTest

	itemBytes int64
	rowNumber int          // what {@row} stood for in the last row
	keys      keynames.Set // numbered like the rows

	// A row names its prerequisites by their ids, which are the cells of the column id. The set gives each id a number.
	ids           keynames.Set
	rowOfID       []uint32    // the first row that has an id, by the id's number
	secondRowOfID map[int]int // the second such row, if there is one

	equalRows, looseLinks, foldedNames tally
}

func read(in io.Reader, opts Options, lim limits) (*File, error) {
	r := newReader(opts, lim)
	raw, err := r.readBytes(in)
	if err == nil {
		err = r.readRows(raw)
	}
	r.closeSpools()
	// The reader of workbooks reports a stop as a damaged file, so the real cause replaces that error.
	if stop := r.opts.Stopped(); stop != nil {
		err = stop
	}
	if err == nil && r.keys.Len() > 0 {
		err = r.checkColumns(0)
	}
	if err == nil && r.id != nil {
		err = r.resolveNeeds()
	}
	if err != nil {
		r.file.Close()
		return nil, err
	}
	r.noteUnmatchedConditions()
	if r.equalRows.rows > 0 && !opts.SharedKeys {
		r.noteLoss("rows that equal an earlier one get its key, so they are posted once (%v); {@row} in --key keeps them apart", r.equalRows)
	}
	if r.foldedNames.rows > 0 {
		r.note("names have neither capitals nor a leading @, so a cell such as @Ann assigns its row to ann (%v)", r.foldedNames)
	}
	return r.result(), nil
}

func (r *reader) result() *File {
	file := r.file // a copy, so that the reader's keys can be freed
	if r.opts.SharedKeys {
		file.identities, file.Repeated = r.keys, r.equalRows.rows
	}
	return &file
}

// readRows chooses the format, and reads the rows in it.
func (r *reader) readRows(raw *spool.Spool) error {
	head := headOf(raw)
	// A workbook is a zip file. An empty file has only its name to go by.
	isEmptyWorkbook := len(head) == 0 && strings.HasSuffix(r.opts.Name, ".xlsx")
	if r.opts.Format == XLSX || bytes.HasPrefix(head, []byte(zipMagic)) || isEmptyWorkbook {
		r.file.Format = XLSX
		if err := cmp.Or(refuseBinary(head), r.checkOptions()); err != nil {
			return err
		}
		return r.readWorkbook(raw)
	}
	text := r.newSpool()
	lineEnds, err := decode(text, raw.Reader(), r.opts.Encoding)
	if err != nil {
		return cmp.Or(refuseBinary(head), err)
	}
	raw.Close()
	if r.file.Format = r.opts.Format; r.file.Format != Lines {
		err = refuseCodeFence(text)
	}
	if err == nil && r.file.Format == "" {
		r.file.Format, err = r.detectFormat(text)
	}
	if err := cmp.Or(err, r.checkOptions()); err != nil {
		return err
	}
	// A file with this many lines may have too many rows. Count them first, which is several times faster than making items.
	// That does not work if the key has a hash, because equal rows then count once, and only their keys show which are equal.
	if lineEnds >= r.limits.rows && !r.opts.Key.hashes() {
		counter := newReader(r.opts, r.limits)
		counter.file.Format, counter.onlyCounts = r.file.Format, true
		// Any other fault is left to the real reading below.
		if err := counter.parse(text); counter.rowNumber > r.limits.rows {
			return err
		}
	}
	return r.parse(text)
}

func (r *reader) parse(text *spool.Spool) error {
	switch r.file.Format {
	case CSV, TSV:
		l, err := r.findLayout(text, r.file.Format)
		if err != nil {
			return err
		}
		return r.readTable(l)
	case JSON, JSONLines:
		return r.readJSON(text, r.file.Format)
	case Lines:
		return r.readLines(text)
	}
	return fmt.Errorf("the format %q is unknown", r.file.Format)
}

// checkOptions refuses an option that would have no effect in the file's format.
func (r *reader) checkOptions() error {
	o := r.opts
	sheets, texts, tables := []Format{XLSX}, []Format{CSV, TSV}, []Format{CSV, TSV, XLSX}
	for _, option := range []struct {
		flag    string
		isGiven bool
		formats []Format
	}{
		{"--sheet", o.Sheet != "", sheets},
		{"--fill-merged", o.FillMerged, sheets},
		{"--links", o.Links, sheets},
		{"--skip-hidden", o.SkipHidden, sheets},
		{"--as-stored", o.AsStored != 0, sheets},
		{"--rows-from", o.RowsFrom != "", []Format{JSON, JSONLines}},
		{"--delimiter", o.Delimiter != "", texts},
		{"--quoting", o.Quoting != "", texts},
		{"--pad-rows", o.PadRows, texts},
		{"--header-line", o.HeaderLine > 0, tables},
		{"--columns", o.Columns != nil, tables},
		{"--stray-rows", o.StrayRows != "", tables},
	} {
		if option.isGiven && !slices.Contains(option.formats, r.file.Format) {
			return errorAt(0, "leave it out, or name another format with --format", "%s does not apply to the format %s", option.flag, r.file.Format)
		}
	}
	return nil
}

func newReader(opts Options, lim limits) *reader {
	if opts.Stopped == nil {
		opts.Stopped = func() error { return nil }
	}
	r := &reader{opts: opts, limits: lim, secondRowOfID: map[int]int{}}
	r.file.records, r.file.ends = r.newSpool(), []int64{0}
	r.keyColumns = make([]*column, len(opts.Key.placeholders))
	for i, p := range opts.Key.placeholders {
		if p.isColumn() {
			r.keyColumns[i] = r.use(p.name)
		}
	}
	keyHasOneColumn := len(r.columns) == 1
	r.needs, r.after = r.useLists(opts.NeedsFrom), r.useLists(opts.AfterFrom)
	if len(r.needs)+len(r.after) > 0 {
		// Rows name each other by the key's only column, or else by a column that is called "id".
		if keyHasOneColumn {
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
	r.priority, r.assignee = useIfNamed(opts.PriorityFrom), useIfNamed(opts.AssigneeFrom)
	for _, name := range opts.AttachFrom {
		r.attach = append(r.attach, r.useList(name))
	}
	for _, c := range opts.DoneIf {
		r.doneIf = append(r.doneIf, &doneTest{cell: r.useList(c.column), values: c.values})
	}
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

// add makes the item of a row. The cells are in the order of the names that were last passed to r.locate.
func (r *reader) add(line int, value []byte, cells []string) error {
	if err := r.opts.Stopped(); err != nil {
		return err
	}
	if r.onlyCounts {
		r.rowNumber++
		if r.rowNumber <= r.limits.rows {
			return nil
		}
	}
	if r.onlyCounts || r.keys.Len() == r.limits.rows {
		return errorAt(line, splitHint, "the input has more than %d rows", r.limits.rows)
	}
	// With SharedKeys, a row is identified by its key together with sum, the hash of its value. Otherwise sum is empty.
	compared, sum := value, ""
	if r.opts.SharedKeys {
		compared = []byte(canonical(value))
		sum = hash(compared)
	}
	if isNote := r.path != ""; isNote { // no file of a folder repeats another, and a long one needs all its parts
		sum += " " + strconv.Itoa(r.rowNumber)
	}
	key, err := r.keyOf(line, compared, cells)
	if err != nil {
		return err
	}
	row, isNew := r.keys.Add(key + sum)
	if !isNew {
		first, err := r.file.row(row)
		if err != nil {
			return err
		}
		if r.opts.SharedKeys || r.opts.Key.hashes() && bytes.Equal(value, first.Value) {
			r.equalRows.add(line)
			return nil
		}
		return errorAt(line, "remove one of the rows, or add {@row} to --key", "the key %s is also the key of line %d", key, r.file.lines[row])
	}
	item := &boardpb.Item{Key: key, Value: value, Source: r.path}
	if r.isDone(cells) {
		r.file.Done.Add(key + sum)
	} else {
		if err := r.readSteering(line, item, cells); err != nil {
			return err
		}
		r.readPaths(item, cells)
		r.file.rows = append(r.file.rows, uint32(row))
	}
	r.itemBytes += int64(len(value) + len(item.Assignee) + len(key)*(1+len(item.Needs)+len(item.After)))
	if r.itemBytes > r.limits.itemBytes {
		return errorAt(line, splitHint, "the items take more than %d bytes", r.limits.itemBytes)
	}
	if id := r.id.in(cells); id != "" {
		if n, isNew := r.ids.Add(id); isNew {
			r.rowOfID = append(r.rowOfID, uint32(row))
		} else if r.secondRowOfID[n] == 0 {
			r.secondRowOfID[n] = row
		}
	}
	r.rowNumber++
	r.file.lines = append(r.file.lines, uint32(line))
	return r.store(item)
}

// readSteering reads the cells that say when an item can be claimed, and by whom.
func (r *reader) readSteering(line int, item *boardpb.Item, cells []string) (err error) {
	if item.Needs, err = r.readNeeds(line, r.needs, cells); err != nil {
		return err
	}
	if item.After, err = r.readNeeds(line, r.after, cells); err != nil {
		return err
	}
	if item.Assignee, err = r.readAssignee(line, r.assignee.in(cells)); err != nil {
		return err
	}
	// Data frames and issue trackers have words for an empty cell.
	if cell := r.priority.in(cells); !slices.Contains([]string{"", "nan", "none", "no priority"}, strings.ToLower(cell)) {
		priority, ok := userfile.Priority(cell)
		if !ok {
			return errorAt(line, "0 is claimed first; an empty cell takes --priority, or 5", "the priority %s is not %s", quote(cell), userfile.PriorityForms)
		}
		item.Priority = &priority
	}
	return nil
}

// readAssignee returns the name in a cell, or "" if anybody may claim the row.
func (r *reader) readAssignee(line int, cell string) (string, error) {
	if cell == "" || cell == "NaN" { // a data frame writes an empty cell as NaN; only that spelling counts, since Nan is a person's name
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
