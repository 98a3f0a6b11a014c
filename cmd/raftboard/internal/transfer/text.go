package transfer

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
)

// Names lists the names of files.
func Names(files []*boardpb.Attachment) (names []string) {
	for _, f := range files {
		names = append(names, f.Name)
	}
	return names
}

// Text names the first few files with their sizes.
func Text(files []*boardpb.Attachment) string {
	const shown = 3
	var parts []string
	for _, f := range files[:min(shown, len(files))] {
		parts = append(parts, fmt.Sprintf("%s (%s)", f.Name, render.Bytes(f.Size)))
	}
	if len(files) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(parts, ", "), len(files)-shown)
	}
	return strings.Join(parts, ", ")
}

// ShowIn adds files to the last row of a table. A table without files has no column for them.
func ShowIn(t *render.Table, files []*boardpb.Attachment) {
	if len(files) == 0 {
		return
	}
	if column := (render.Column{Head: "FILES"}); !slices.Contains(t.Columns, column) {
		t.Columns = append(t.Columns, column)
	}
	row := &t.Rows[len(t.Rows)-1]
	*row = append(*row, render.Cell{Text: Text(files)})
}
