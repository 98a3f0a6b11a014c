package backlogfile

import (
	"encoding/json"
	"strings"

	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/state"
)

// splitNeeds reads a list of ids: a JSON array, or text with commas, semicolons or line breaks.
func splitNeeds(cell string) []string {
	var parts []string
	var elements []json.RawMessage
	if strings.HasPrefix(cell, "[") && json.Unmarshal([]byte(cell), &elements) == nil {
		for _, e := range elements {
			parts = append(parts, render.Raw(e).Text())
		}
	} else {
		for part := range strings.FieldsFuncSeq(cell, func(c rune) bool { return c == ',' || c == ';' || c == '\n' }) {
			if cell[0] == '[' { // an array as Python prints it, or as people type it
				part = strings.Trim(part, `[]'" `)
			}
			parts = append(parts, part)
		}
	}
	ids := parts[:0]
	for _, part := range parts {
		if id := strings.TrimSpace(part); id != "" {
			ids = append(ids, id)
		}
	}
	return ids
}

// resolveNeeds replaces the ids in the items' needs with keys. It runs after the last row,
// because a row may need a later one.
func (r *reader) resolveNeeds() error {
	// An id fills the key's only placeholder, unless the ids come from a column that the key does not use.
	fillsKey := len(r.keyColumns) == 1 && (r.keyColumns[0] == r.id || !r.id.seen)
	const hint = `list ids of rows or whole keys; the ids are the key's only column, or else the column "id"`
	for i, item := range r.file.Items {
		for j, id := range item.Needs {
			key := id
			switch rows := r.rowsByID[id]; {
			case len(rows) > 1:
				return errorAt(r.file.Lines[i], "list the whole key instead", "the row needs %s, which is the id of both line %d and line %d",
					quote(id), r.file.Lines[rows[0]], r.file.Lines[rows[1]])
			case len(rows) == 1:
				key = r.file.Items[rows[0]].Key
			case strings.Contains(id, "/"):
			case fillsKey:
				key = r.opts.Key.expand(func(int) string { return id })
			default:
				return errorAt(r.file.Lines[i], hint, "the row needs %s, but no row has that id", quote(id))
			}
			if why := state.CheckKey(key); why != "" {
				return errorAt(r.file.Lines[i], hint, "the row needs %s, which is not a valid key: %s", quote(key), why)
			}
			item.Needs[j] = key
		}
	}
	return nil
}
