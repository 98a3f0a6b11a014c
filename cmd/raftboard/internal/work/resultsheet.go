package work

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// maxResultFields bounds the width of the CSV. If every result had fields of its own, the output
// would grow with the square of the rows.
const maxResultFields = 1000

// resultSheet prints results as CSV. It keeps them until the end, because the header is the union
// of their fields.
type resultSheet struct {
	out      *render.Printer
	items    []*wirepb.ItemResult
	fields   []string // in the order of their first appearance
	position map[string]int
	hasPlain bool // some result is not an object
}

func (s *resultSheet) add(item *wirepb.ItemResult) error {
	s.items = append(s.items, item)
	isObject, err := eachField(item.Result, func(name string, _ render.Raw) {
		if _, known := s.position[name]; !known {
			s.position[name] = len(s.fields)
			s.fields = append(s.fields, name)
		}
	})
	s.hasPlain = s.hasPlain || !isObject && len(item.Result) > 0
	if len(s.fields) > maxResultFields {
		return cli.Refusal(boardpb.Code_CODE_TOO_LARGE, fmt.Sprintf("the results up to %s have more than %d different fields, which is too many for CSV",
			item.Key, maxResultFields), "use -o jsonl")
	}
	return err
}

func (s *resultSheet) print() error {
	before, after := []string{"key", "input"}, []string{"worker", "attempts", "done_at", "work_ms", "gone"}
	if s.hasPlain || len(s.fields) == 0 {
		before = append(before, "result")
	}
	if !s.out.NoHeaders {
		if err := s.out.CSVRow(slices.Concat(before, s.fieldHeaders(slices.Concat(before, after)), after)); err != nil {
			return err
		}
	}
	for _, item := range s.items {
		row := make([]string, len(before)+len(s.fields))
		row[0], row[1] = render.CSVText(item.Key), render.CSVValue(item.Input)
		isObject, err := eachField(item.Result, func(name string, value render.Raw) { row[len(before)+s.position[name]] = render.CSVValue(value) })
		if err != nil {
			return err
		}
		if !isObject && s.hasPlain {
			row[2] = render.CSVValue(item.Result)
		}
		var gone []string
		if item.InputGone {
			gone = append(gone, "input")
		}
		if item.ResultGone {
			gone = append(gone, "result")
		}
		row = append(row, render.CSVText(item.Worker), fmt.Sprint(item.Attempts), render.Time(item.DoneWallMs), fmt.Sprint(item.WorkMs), strings.Join(gone, " "))
		if err := s.out.CSVRow(row); err != nil {
			return err
		}
	}
	return nil
}

// fieldHeaders puts "result." in front of a name that is empty or taken. Letter case does not
// tell names apart, because spreadsheets and databases ignore it.
func (s *resultSheet) fieldHeaders(fixed []string) (headers []string) {
	taken := map[string]bool{"": true}
	for _, name := range fixed {
		taken[name] = true
	}
	for _, field := range s.fields {
		name := field
		for taken[strings.ToLower(render.CSVText(name))] || name != field && slices.Contains(s.fields, name) {
			name = "result." + name
		}
		header := render.CSVText(name)
		taken[strings.ToLower(header)], headers = true, append(headers, header)
	}
	return headers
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
