package backlogfile

import (
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"runtime"
	"strings"
	"unicode/utf8"
)

const (
	gzipMagic = "\x1f\x8b"
	zipMagic  = "PK\x03\x04"

	// maxExpansion is how many times its own size a large packed file may hold. Real rows stay far
	// below it, and a file that repeats one byte reaches 1,000.
	maxExpansion = 500

	damagedHint = "copy or export the file again; nothing was posted"
)

// readBytes returns the whole input, unpacked if it is gzip.
func (r *reader) readBytes(in io.Reader) (string, error) {
	raw, err := r.readAll(in)
	name, namedGzip := strings.CutSuffix(strings.ToLower(r.opts.Name), ".gz")
	r.opts.Name = name
	switch {
	case err != nil:
		return "", err
	case strings.HasPrefix(raw, gzipMagic), namedGzip && len(raw) < len(gzipMagic):
		return r.gunzip(raw)
	}
	return raw, nil
}

// readAll collects pieces and joins them once, because a buffer that grows would leave several
// times its size behind.
func (r *reader) readAll(in io.Reader) (string, error) {
	tooLarge := errorAt(0, splitHint, "the input is larger than %d bytes", r.limits.fileBytes)
	if file, is := in.(fs.File); is {
		if info, err := file.Stat(); err == nil && info.Size() > r.limits.fileBytes {
			return "", tooLarge
		}
	}
	const manyPieces = 64
	var pieces []string
	buffer := make([]byte, 256<<10)
	for size := int64(0); ; {
		n, err := io.ReadFull(in, buffer)
		if size += int64(n); size > r.limits.fileBytes {
			return "", tooLarge
		}
		pieces = append(pieces, string(buffer[:n]))
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			break
		}
		if err != nil {
			return "", err
		}
	}
	if len(pieces) > manyPieces {
		defer runtime.GC() // lets the items take the memory of the pieces
	}
	return strings.Join(pieces, ""), nil
}

// gunzip unpacks twice. The first pass keeps nothing, so a file that is damaged or expands without
// end is refused before it takes any memory.
func (r *reader) gunzip(packed string) (string, error) {
	unpack := func(to io.Writer) (int64, error) {
		in, err := gzip.NewReader(strings.NewReader(packed))
		if err != nil {
			return 0, err
		}
		return io.Copy(to, io.LimitReader(in, r.mostUnpacked(len(packed))+1))
	}
	size, err := unpack(io.Discard)
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return "", errorAt(0, damagedHint, "the gzip file is cut off")
	case err != nil:
		return "", errorAt(0, damagedHint, "the gzip file is damaged: %v", err)
	}
	if err := r.checkUnpacked(size, len(packed), "if you trust the file, unpack it with gunzip first"); err != nil {
		return "", err
	}
	var text strings.Builder
	text.Grow(int(size))
	_, err = unpack(&text)
	return text.String(), err
}

func (r *reader) mostUnpacked(packed int) int64 {
	return min(r.limits.fileBytes, max(r.limits.anyExpansionBytes, maxExpansion*int64(packed)))
}

// checkUnpacked refuses a packed file that has given size bytes, if that is too much.
func (r *reader) checkUnpacked(size int64, packed int, hint string) error {
	switch most := r.mostUnpacked(packed); {
	case size <= most:
		return nil
	case most == r.limits.fileBytes:
		return errorAt(0, splitHint, "the input unpacks to more than %d bytes", most)
	}
	return errorAt(0, hint, "the input unpacks to more than %d times its size", maxExpansion)
}

// refuseBinary names a known format that is not text, and says how to convert it.
func refuseBinary(raw string) error {
	const convert = "convert it to JSON Lines first, for example with "
	for _, kind := range []struct {
		offset            int
		magic, name, hint string
	}{
		{0, "PAR1", "a Parquet file", convert + `duckdb -c "COPY (SELECT * FROM read_parquet('FILE')) TO 'rows.jsonl' (FORMAT json)"`},
		{0, "ARROW1", "an Arrow file", convert + `DuckDB in Python: t = pyarrow.feather.read_table(FILE); duckdb.sql("COPY t TO 'rows.jsonl' (FORMAT json)")`},
		{0, "SQLite format 3", "an SQLite database", "export the rows first, for example with sqlite3 -json FILE 'select * from TABLE'"},
		{0, "\xd0\xcf\x11\xe0", "an .xls workbook, or a workbook with a password", "save it as .xlsx without a password, or as CSV"},
		{0, "\x28\xb5\x2f\xfd", "compressed with zstd", "unpack it with zstd -d first"},
		{0, "\xfd7zXZ", "compressed with xz", "unpack it with xz -d first"},
		{4, "1AY&SY", "compressed with bzip2", "unpack it with bzip2 -d first"},
		{0, "7z\xbc\xaf", "a 7-Zip archive", "unpack it, and post the file in it"},
		{0, gzipMagic, "compressed with gzip twice", "unpack it with gunzip first"},
		{257, "ustar", "a tar archive", "unpack it, and post the file in it"},
	} {
		// Some of these marks are words, with which a text may start too.
		if strings.HasPrefix(raw[min(kind.offset, len(raw)):], kind.magic) && (strings.Contains(raw, "\x00") || !utf8.ValidString(raw)) {
			return errorAt(0, kind.hint, "the input is %s, which this command does not read", kind.name)
		}
	}
	return nil
}
