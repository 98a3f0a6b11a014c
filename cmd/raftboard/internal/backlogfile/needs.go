package backlogfile

import (
	"encoding/json"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// readNeeds collects the ids of a row's prerequisites from some columns, as --needs-from and --after-from name
// them.
func (r *reader) readNeeds(line int, columns []*column, cells []string) (all []string, _ error) {
	for cell := range cellsOf(cells, columns...) {
		ids, err := r.splitNeeds(line, cell)
		if err != nil {
			return nil, err
		}
		all = append(all, ids...)
	}
	return all, nil
}

// splitNeeds reads a list of ids: JSON, or text with commas, semicolons or line breaks.
func (r *reader) splitNeeds(line int, cell string) ([]string, error) {
	var parts []string
	if strings.HasPrefix(cell, "{") && json.Valid([]byte(cell)) {
		cell = "[" + cell + "]"
	}
	if strings.HasPrefix(cell, "[") && json.Valid([]byte(cell)) {
		for _, element := range jsonValue(cell).parts() {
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

// neededID returns the id in one element of a list of needs. In the export of an issue tracker, each element is an object that
// describes a link. Some types of link, such as "related", block nothing, and for those it returns "".
func (r *reader) neededID(line int, element jsonValue) (string, error) {
	if !element.isObject() {
		return element.text(), nil
	}
	looseTypes := []string{"related", "relatesto", "discoveredfrom", "parentchild"}
	if kind, found := element.find("type"); found && slices.Contains(looseTypes, foldName(kind.text())) {
		r.looseLinks.add(line)
		return "", nil
	}
	// These fields may hold the id, the likeliest first. If the file has a column of ids, its name is tried before "key".
	names := []string{"depends_on_id", "depends_on", "key", "id"}
	if r.id.seen {
		names = slices.Insert(names, 2, r.id.name)
	}
	for _, name := range names {
		if id, found := element.find(name); found {
			return id.text(), nil
		}
	}
	// The only field of an object is the id, whatever its name.
	if _, values := element.members(); len(values) == 1 {
		return values[0].text(), nil
	}
	return "", errorAt(line, `list plain ids, or give each object a field "depends_on_id" or "id"`, "no field of the need %s is known to hold an id", quote(string(element)))
}

// resolveNeeds replaces the ids in the items' needs and after with keys. It runs after the last row,
// because a row may need a later one.
func (r *reader) resolveNeeds() error {
	// --key is a template with a placeholder for each of keyColumns. If it has only one, an id can be turned into a key by filling
	// that placeholder. That does not work if the file has a column of ids (r.id.seen) that the template does not use.
	fillsKey := len(r.keyColumns) == 1 && (r.keyColumns[0] == r.id || !r.id.seen)
	if fillsKey {
		key := r.opts.Key // a copy, so that the closure below does not keep r in memory
		r.file.KeyOfID = func(id string) string { return key.expand(func(int) string { return id }) }
	}
	if r.looseLinks.rows > 0 {
		r.noteLoss("links of the types related, discovered-from and parent-child block nothing, so they are not needs (%v)", r.looseLinks)
	}
	return r.rewrite(func(line int, item *boardpb.Item) (err error) {
		for j, id := range item.Needs {
			if item.Needs[j], err = r.resolveID(line, "needs", id); err != nil {
				return err
			}
		}
		for j, id := range item.After {
			if strings.Contains(id, "*") {
				item.After[j], err = r.resolvePattern(line, id)
			} else {
				item.After[j], err = r.resolveID(line, "comes after", id)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// resolveID returns the key that an id stands for. The verb says in an error how the row depends on it.
func (r *reader) resolveID(line int, verb, id string) (string, error) {
	const hint = `list ids of rows or whole keys; the ids are the key's only column, or else the column "id"`
	key := id
	switch n, known := r.ids.Find(id); {
	case known && r.secondRowOfID[n] > 0:
		return "", errorAt(line, "list the whole key instead", "the row %s %s, which is the id of both line %d and line %d",
			verb, quote(id), r.file.lines[r.rowOfID[n]], r.file.lines[r.secondRowOfID[n]])
	case known:
		key = r.keys.Key(int(r.rowOfID[n]))
	case strings.Contains(id, "/"): // it is a whole key already
	case r.file.KeyOfID != nil:
		key = r.file.KeyOfID(id)
	default:
		return "", errorAt(line, hint, "the row %s %s, but no row has that id", verb, quote(id))
	}
	if why := state.CheckKey(key); why != "" {
		return "", errorAt(line, hint, "the row %s %s, which is not a valid key: %s", verb, quote(key), why)
	}
	return key, nil
}

// keyHasPlainID tells whether a row's key has its id as it is, neither hashed nor as a slug.
func (r *reader) keyHasPlainID() bool {
	idFillsKey := r.file.KeyOfID != nil && r.keyColumns[0] != nil
	return idFillsKey && !r.opts.Key.hashes() && !r.opts.Key.placeholders[0].slug
}

// resolvePattern turns a pattern of ids, such as page-*, into one of keys. That works only where the id itself
// stands in the key.
func (r *reader) resolvePattern(line int, text string) (string, error) {
	const hint = "write a pattern of whole keys, such as claims/page-*"
	pattern := text
	switch {
	case strings.Contains(text, "/"): // it is a pattern of whole keys already
	case r.keyHasPlainID():
		pattern = r.file.KeyOfID(text)
	default:
		return "", errorAt(line, hint, "the row comes after %s, but --key does not make the keys from the ids as they are", quote(text))
	}
	if _, why := state.ParsePattern(pattern); why != "" {
		return "", errorAt(line, hint, "the row comes after %s, which is not a valid pattern: %s", quote(pattern), why)
	}
	return pattern, nil
}
