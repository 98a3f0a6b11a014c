package rank

// Storage says where an Index keeps its segments.
type Storage struct {
	// Create returns an empty file for about so many bytes. If it is nil, all segments stay in memory.
	Create func(bytes int) (File, error)
	// BatchBytes is the memory in which a Writer gathers documents for one segment. The last document of a batch may exceed it.
	BatchBytes int
	// SmallBytes is the size up to which a segment is not worth a file.
	SmallBytes int
}

// A Writer changes an Index, which may be searched again after Flush. After an error, the Index can only be closed.
type Writer struct {
	index    *Index
	storage  Storage
	pace     func(bytes int) bool
	splitter splitter
	batch    batch
}

// Writer returns a Writer for x. While that merges segments, it regularly calls pace with the number of bytes that it has merged.
// It stops with an error if pace returns false.
func (x *Index) Writer(storage Storage, pace func(bytes int) bool) *Writer {
	w := &Writer{index: x, storage: storage, pace: pace}
	w.splitter.each = func(word []byte, _ int) { w.batch.add(word) }
	return w
}

// Bytes is the memory of the documents that are in no segment yet.
func (w *Writer) Bytes() int { return w.batch.bytes() }

// Read adds a text to the current document.
func (w *Writer) Read(text []byte) { w.splitter.split(text) }

// End ends the current document. Its id is the number of documents before it.
func (w *Writer) End() error {
	w.index.lengths = append(w.index.lengths, uint32(w.splitter.length))
	w.splitter.length = 0
	w.batch.endDocument()
	if w.Bytes() < w.storage.BatchBytes && len(w.batch.ends) < segmentDocuments {
		return nil
	}
	return w.Flush()
}

// Flush makes a segment of the documents that were added since the last one was made.
func (w *Writer) Flush() error {
	if len(w.batch.ends) == 0 {
		return nil
	}
	out, err := w.newSegment(w.batch.segmentBytes())
	if err != nil {
		return err
	}
	w.batch.writeTo(out)
	w.batch = batch{}
	s, err := out.finish()
	if err != nil {
		return err
	}
	w.index.segments = append(w.index.segments, s)
	return w.mergeNewest()
}

func (w *Writer) newSegment(bytes int) (*segmentWriter, error) {
	if w.storage.Create == nil || bytes <= w.storage.SmallBytes {
		return &segmentWriter{segment: &segment{data: make([]byte, 0, bytes)}}, nil
	}
	file, err := w.storage.Create(bytes)
	return &segmentWriter{segment: &segment{file: file}}, err
}
