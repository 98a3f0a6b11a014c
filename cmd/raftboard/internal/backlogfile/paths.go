package backlogfile

import (
	"encoding/json"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// readPaths gives an item an attachment for each path in the columns of Options.AttachFrom, with the path as its name.
// A cell holds a JSON list, or one path on each line. Commas do not separate paths, because a file's name may contain them.
func (r *reader) readPaths(item *boardpb.Item, cells []string) {
	for cell := range cellsOf(cells, r.attach...) {
		var paths []string
		switch {
		case cell == "", cell == "NaN": // no paths; a data frame writes an empty cell as NaN
		case r.file.Format == Lines: // the whole line is the path, including the white space around it
			paths = cells
		case cell[0] == '[' && json.Unmarshal([]byte(cell), &paths) == nil: // a JSON list, which is now in paths
		default:
			paths = nil // a failed Unmarshal may have left some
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
