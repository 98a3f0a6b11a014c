package backlogfile

import (
	"encoding/json"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// readPaths gives an item an attachment for each path in the columns of Options.AttachFrom, with the path as its name.
// Commas separate nothing, because the names of files have them.
func (r *reader) readPaths(item *boardpb.Item, cells []string) {
	for cell := range cellsOf(cells, r.attach...) {
		var paths []string
		switch {
		case cell == "", cell == "NaN": // a data frame writes an empty cell so
		case r.file.Format == Lines: // with its white space, as in the value
			paths = cells
		case cell[0] != '[' || json.Unmarshal([]byte(cell), &paths) != nil:
			paths = nil
			for line := range strings.Lines(cell) {
				paths = append(paths, strings.TrimSpace(line))
			}
		}
		for _, path := range paths {
			if path != "" {
				item.Attachments = append(item.Attachments, &boardpb.Attachment{Name: path})
			}
		}
	}
}
