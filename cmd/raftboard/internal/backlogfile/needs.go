package backlogfile

import (
	"encoding/json"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/state"
)

// splitNeeds reads a list of ids: JSON, or text with commas, semicolons or line breaks.
func (r *reader) splitNeeds(line int, cell string) ([]string, error) {
	var parts []string
	if strings.HasPrefix(cell, "{") && json.Valid([]byte(cell)) {
		cell = "[" + cell + "]"
	}
	if strings.HasPrefix(cell, "[") && json.Valid([]byte(cell)) {
		for _, element := range (part{text: cell}).parts() {
			id, err := r.neededID(line, element)
			if err != nil {
				return nil, err
			}
			parts = append(parts, id)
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
	return ids, nil
}

// neededID returns the id in one element of a list of needs. Issue trackers export objects there, and
// list links that block nothing among them; the id of such a link is "".
func (r *reader) neededID(line int, element part) (string, error) {
	if element.text[0] != '{' {
		return render.Raw(element.text).Text(), nil
	}
	if kind, found := element.find("type"); found &&
		slices.Contains([]string{"related", "relatesto", "discoveredfrom", "parentchild"}, foldName(render.Raw(kind.text).Text())) {
		r.looseLinks.add(line)
		return "", nil
	}
	names := []string{"depends_on_id", "depends_on", "key", "id"}
	if r.id.seen {
		names = slices.Insert(names, 2, r.id.name)
	}
	for _, name := range names {
		if id, found := element.find(name); found {
			return render.Raw(id.text).Text(), nil
		}
	}
	if _, values := fieldsOf(element, nil); len(values) == 1 {
		return render.Raw(values[0]).Text(), nil
	}
	return "", errorAt(line, `list plain ids, or give each object a field "depends_on_id" or "id"`, "no field of the need %s is known to hold an id", quote(element.text))
}

// resolveNeeds replaces the ids in the items' needs with keys. It runs after the last row,
// because a row may need a later one.
func (r *reader) resolveNeeds() error {
	// An id fills the key's only placeholder, unless the ids come from a column that the key does not use.
	fillsKey := len(r.keyColumns) == 1 && (r.keyColumns[0] == r.id || !r.id.seen)
	if fillsKey {
		key := r.opts.Key // the function must not keep the reader in memory
		r.file.KeyOfID = func(id string) string { return key.expand(func(int) string { return id }) }
	}
	if r.looseLinks.rows > 0 {
		r.noteLoss("links of the types related, discovered-from and parent-child block nothing, so they are not needs (%v)", r.looseLinks)
	}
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
				key = r.file.KeyOfID(id)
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
