package backlog

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"raftboard/client/queuetext"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/landnote"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// maxSheetFields bounds the width of the CSV. If every value had fields of its own, the output
// would grow with the square of the rows.
const maxSheetFields = 1000

// valueColumns are the columns of the inputs, or of the results.
type valueColumns struct {
	name     string   // "input" or "result"
	spread   bool     // each field of an object gets a column
	fields   []string // in the order of their first appearance
	position map[string]int
	hasPlain bool // some value is not an object
}

func (c *valueColumns) learn(key string, value []byte) error {
	if !c.spread {
		return nil
	}
	isObject, err := eachField(value, func(name string, _ render.Raw) {
		if _, known := c.position[name]; !known {
			c.position[name] = len(c.fields)
			c.fields = append(c.fields, name)
		}
	})
	c.hasPlain = c.hasPlain || !isObject && len(value) > 0
	if len(c.fields) > maxSheetFields {
		return cli.Refusal(boardpb.Code_CODE_TOO_LARGE, fmt.Sprintf("the %ss up to %s have more than %d different fields, which is too many for CSV",
			c.name, key, maxSheetFields), "use -o jsonl")
	}
	return err
}

// whole is the header of the column that takes whole values, if there is one.
func (c *valueColumns) whole() []string {
	if c.hasPlain || len(c.fields) == 0 {
		return []string{c.name}
	}
	return nil
}

// fieldHeaders puts "input." or "result." in front of a name that is empty or taken. Letter case
// does not tell names apart, because spreadsheets and databases ignore it.
func (c *valueColumns) fieldHeaders(taken map[string]bool) (headers []string) {
	for _, field := range c.fields {
		name := field
		// A name with a prefix must also differ from the plain names of the other fields.
		for taken[strings.ToLower(render.CSVText(name))] || name != field && slices.Contains(c.fields, name) {
			name = c.name + "." + name
		}
		header := render.CSVText(name)
		taken[strings.ToLower(header)] = true
		headers = append(headers, header)
	}
	return headers
}

func (c *valueColumns) cells(value []byte) ([]string, error) {
	if !c.spread {
		return []string{render.CSVValue(value)}, nil
	}
	first := len(c.whole())
	cells := make([]string, first+len(c.fields))
	isObject, err := eachField(value, func(name string, field render.Raw) { cells[first+c.position[name]] = render.CSVValue(field) })
	if !isObject && c.hasPlain {
		cells[0] = render.CSVValue(value)
	}
	return cells, err
}

// resultSheet prints results as CSV. Its header is the union of their fields, so it must learn
// every item before it prints one. With --follow it learns none, and each result stays whole in one column.
type resultSheet struct {
	out             *render.Printer
	flags           resultFlags
	inputs, results valueColumns
	landings        bool // some item has a landing: a record of what became of its changes in Git
	ignored         bool // some landing names files that Git ignores
	files           bool // some item has attached files, or may have
}

func newResultSheet(out *render.Printer, f resultFlags) *resultSheet {
	return &resultSheet{out: out, flags: f, files: f.files != nil,
		inputs:  valueColumns{name: "input", spread: f.inputColumns, position: map[string]int{}},
		results: valueColumns{name: "result", spread: !f.follow, position: map[string]int{}}}
}

func (s *resultSheet) learn(item *wirepb.ItemResult) error {
	s.files = s.files || hasFiles(item)
	s.landings = s.landings || item.Landing != nil
	s.ignored = s.ignored || len(item.Landing.GetIgnored()) > 0
	return cmp.Or(s.inputs.learn(item.Key, item.Input), s.results.learn(item.Key, item.Result))
}

func (s *resultSheet) printHeader() error {
	if s.flags.bom {
		if _, err := io.WriteString(s.out.Out, "\ufeff"); err != nil {
			return err
		}
	}
	if s.out.NoHeaders {
		return nil
	}
	last := []string{"worker", "attempts", "done_at", "work_ms", "gone"}
	if s.flags.showsStatus() {
		last = append([]string{"status", "reason"}, last...)
	}
	if s.landings {
		last = append(last, "landing", "branch", "commit", "files_changed", "files", "saved_ref", "held_up_by")
	}
	if s.files {
		last = append(last, "input_attachments", "attachments")
	}
	last = append(last, s.flags.sumHeaders()...)
	if s.ignored {
		last = append(last, "ignored_files")
	}
	taken := map[string]bool{"": true, "key": true}
	for _, name := range slices.Concat(s.inputs.whole(), s.results.whole(), last) {
		taken[name] = true
	}
	inputs := s.inputs.fieldHeaders(taken)
	return s.out.CSVRow(slices.Concat([]string{"key"}, s.inputs.whole(), inputs, s.results.whole(), s.results.fieldHeaders(taken), last))
}

func (s *resultSheet) print(item *wirepb.ItemResult) error {
	inputs, err := s.inputs.cells(item.Input)
	results, resultErr := s.results.cells(item.Result)
	if err := cmp.Or(err, resultErr); err != nil {
		return err
	}
	row := slices.Concat([]string{render.CSVText(item.Key)}, inputs, results)
	if s.flags.showsStatus() {
		row = append(row, item.StatusWord(), render.CSVText(reasonOf(item)))
	}
	var gone []string
	if item.InputGone {
		gone = append(gone, "input")
	}
	if item.ResultWithheld {
		gone = append(gone, "withheld")
	} else if item.ResultGone {
		gone = append(gone, "result")
	}
	took := ""
	if isDone(item) {
		took = fmt.Sprint(item.WorkMs)
	}
	row = append(row, render.CSVText(item.Worker), fmt.Sprint(item.Attempts), render.Time(item.DoneWallMs), took, strings.Join(gone, " "))
	if s.landings {
		row = append(row, landingCells(item.Landing)...)
	}
	if s.files { // line breaks can separate the files, because no file's name has one
		for _, files := range [][]*boardpb.Attachment{item.InputAttachments, item.Attachments} {
			row = append(row, render.CSVText(strings.Join(transfer.Names(files), "\n")))
		}
	}
	row = append(row, s.flags.sumCells(item)...)
	if s.ignored {
		row = append(row, render.CSVText(queuetext.Ignored(item.Landing, landnote.MaxIgnored)))
	}
	return s.out.CSVRow(row)
}

func hasFiles(item *wirepb.ItemResult) bool {
	return len(item.Attachments)+len(item.InputAttachments) > 0
}

// landingCells returns the cells of a landing. The commit is given only if it has landed, so that a script can pass that column to Git.
func landingCells(l *wirepb.Landing) []string {
	commit, count := "", ""
	if l.GetStage() == landnote.Landed {
		commit = l.Commit
	}
	if l != nil {
		count = fmt.Sprint(l.FilesChanged)
	}
	return []string{l.GetStage(), render.CSVText(l.GetBranch()), commit, count, render.CSVText(queuetext.Files(l, len(l.GetFiles()))),
		l.GetRef(), render.CSVText(l.GetProblem())}
}

// eachField visits the members of a JSON object in their order. It ignores any other value.
func eachField(value []byte, visit func(name string, value render.Raw)) (isObject bool, err error) {
	if !bytes.HasPrefix(bytes.TrimSpace(value), []byte("{")) {
		return false, nil
	}
	dec := json.NewDecoder(bytes.NewReader(value))
	if _, err := dec.Token(); err != nil {
		return true, err
	}
	for dec.More() {
		name, err := dec.Token()
		if err != nil {
			return true, err
		}
		var member json.RawMessage
		if err := dec.Decode(&member); err != nil {
			return true, err
		}
		visit(fmt.Sprint(name), render.Raw(member))
	}
	return true, nil
}
