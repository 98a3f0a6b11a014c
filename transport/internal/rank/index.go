package rank

// An Index knows which documents have each word. The zero value is empty. Many goroutines may search it while no
// Writer changes it.
type Index struct {
	segments []*segment // the pieces of the index; each has the next range of documents
	lengths  []uint32   // of each document
}

// Length is the number of words in a document.
func (x *Index) Length(id uint32) int { return int(x.lengths[id]) }

// Bytes returns what the Index takes in memory and in files.
func (x *Index) Bytes() (memory, disk int) {
	memory = 4 * cap(x.lengths)
	for _, s := range x.segments {
		memory += bytesPerSegment + bytesPerPage*cap(s.pages) + cap(s.data)
		if s.file != nil {
			disk += s.size
		}
	}
	return memory, disk
}

// Close closes the files, and leaves the Index empty.
func (x *Index) Close() {
	for _, s := range x.segments {
		s.close()
	}
	*x = Index{}
}

// A Part says what role a document has in one search. With zero, the search ignores the document.
type Part uint8

// The bits of a Part.
const (
	exact    Part = 1 << iota // the document has a word of the query itself, and not only with a version added, as sqlite3 is for sqlite
	Last                      // the document ranks behind all others, whatever its score
	Searched                  // the search includes the document
)

// A Selection says which part each document of an Index takes in a search. Unless it is empty, it must be set for each
// document that the Index gets later.
type Selection struct {
	parts            []Part
	documents, words int // the totals of the documents that are Searched
}

// Set gives a document its part.
func (s *Selection) Set(x *Index, id uint32, part Part) {
	if int(id) >= len(s.parts) {
		s.parts = append(s.parts, make([]Part, len(x.lengths)-len(s.parts))...)
	}
	// Searched is the highest bit, so the division gives 1 if it is set, and otherwise 0.
	more := int(part/Searched) - int(s.parts[id]/Searched)
	s.parts[id] = part
	s.documents += more
	s.words += more * int(x.lengths[id])
}
