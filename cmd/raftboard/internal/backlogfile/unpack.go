package backlogfile

import (
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"strings"

	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/internal/hint"
)

const (
	gzipMagic = "\x1f\x8b"
	zipMagic  = "PK\x03\x04"

	// maxExpansion is how many times its own size a large packed file may hold. Real rows stay far
	// below it, and a file that repeats one byte reaches 1,000.
	maxExpansion = 500

	splitHint   = "split the file and post the parts one after the other, prerequisites first"
	damagedHint = "copy or export the file again; nothing was posted"
)

// newSpool returns a spool that closeSpools frees.
func (r *reader) newSpool() *spool.Spool {
	s := &spool.Spool{Memory: r.limits.memoryBytes, NoDisk: r.opts.NoDisk}
	r.spools = append(r.spools, s)
	return s
}

// readBytes returns the whole input, unpacked if it is gzip.
func (r *reader) readBytes(in io.Reader) (*spool.Spool, error) {
	raw, err := r.copyInput(in)
	if err != nil {
		return nil, err
	}
	name, namedGzip := strings.CutSuffix(strings.ToLower(r.opts.Name), ".gz")
	r.opts.Name = name
	if head := string(headOf(raw)); strings.HasPrefix(head, gzipMagic) || namedGzip && len(head) < len(gzipMagic) {
		return r.gunzip(raw)
	}
	return raw, nil
}

// copyInput copies the input to a spool. Nothing else reads the input itself, so what is posted is what was checked.
func (r *reader) copyInput(in io.Reader) (*spool.Spool, error) {
	tooLarge := errorAt(0, splitHint, "the input is larger than %d bytes", r.limits.fileBytes)
	size, modified := fileVersion(in)
	if size > r.limits.fileBytes {
		return nil, tooLarge
	}
	raw := r.newSpool()
	if _, err := io.Copy(raw, io.LimitReader(in, r.limits.fileBytes+1)); err != nil {
		return nil, err
	}
	if raw.Size() > r.limits.fileBytes {
		return nil, tooLarge
	}
	if sizeNow, modifiedNow := fileVersion(in); sizeNow != size || modifiedNow != modified {
		return nil, errorAt(0, "run the command again once the file is complete; nothing was posted", "the file changed while it was read")
	}
	return raw, nil
}

// fileVersion returns zeros unless the input is a regular file.
func fileVersion(in io.Reader) (size, modified int64) {
	if file, is := in.(fs.File); is {
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
			return info.Size(), info.ModTime().UnixNano()
		}
	}
	return 0, 0
}

func (r *reader) gunzip(packed *spool.Spool) (*spool.Spool, error) {
	defer packed.Close()
	text := r.newSpool()
	in, err := gzip.NewReader(packed.Reader())
	if err == nil {
		_, err = io.Copy(text, io.LimitReader(in, r.mostUnpacked(packed.Size())+1))
	}
	if err != nil {
		return nil, errorAt(0, "if rows or padding were appended to the file, unpack it with gzip -cdf first; otherwise "+damagedHint,
			"the gzip file is cut off or damaged: %v", err)
	}
	return text, r.checkUnpacked(text.Size(), packed.Size(), "if you trust the file, unpack it with gunzip first")
}

func (r *reader) mostUnpacked(packed int64) int64 {
	return min(r.limits.fileBytes, max(r.limits.anyExpansionBytes, maxExpansion*packed))
}

// checkUnpacked refuses a packed file that unpacks to too much. size is the number of bytes unpacked so far, and packed is the size of
// the file.
func (r *reader) checkUnpacked(size, packed int64, hint string) error {
	switch most := r.mostUnpacked(packed); {
	case size <= most:
		return nil
	case most == r.limits.fileBytes:
		return errorAt(0, splitHint, "the input unpacks to more than %d bytes", most)
	}
	return errorAt(0, hint, "the input unpacks to more than %d times its size", maxExpansion)
}

// refuseBinary names the format of an input that could not be read, if it is a known one, and says how to convert it.
func refuseBinary(head []byte) error {
	const convert = "convert it to JSON Lines first, for example with "
	for _, kind := range []struct {
		offset            int
		magic, name, hint string
	}{
		{0, "PAR1", "a Parquet file", convert + `duckdb -c "COPY (SELECT * FROM read_parquet('FILE')) TO 'rows.jsonl' (FORMAT json)"`},
		{0, "ARROW1", "an Arrow file", convert + `DuckDB in Python: t = pyarrow.feather.read_table(FILE); duckdb.sql("COPY t TO 'rows.jsonl' (FORMAT json)")`},
		{0, "SQLite format 3", "an SQLite database", hint.Local.Reword("export the rows first, for example with sqlite3 -json FILE 'select * from TABLE'")},
		{0, "\xd0\xcf\x11\xe0", "an .xls workbook, or a workbook with a password", "save it as .xlsx without a password, or as CSV"},
		{0, "\x28\xb5\x2f\xfd", "compressed with zstd", "unpack it with zstd -d first"},
		{0, "\xfd7zXZ", "compressed with xz", "unpack it with xz -d first"},
		{4, "1AY&SY", "compressed with bzip2", "unpack it with bzip2 -d first"},
		{0, "7z\xbc\xaf", "a 7-Zip archive", "unpack it, and post the file in it"},
		{0, gzipMagic, "compressed with gzip twice", "unpack it with gunzip first"},
		{257, "ustar", "a tar archive", "unpack it, and post the file in it"},
	} {
		if bytes.HasPrefix(head[min(kind.offset, len(head)):], []byte(kind.magic)) {
			return errorAt(0, kind.hint, "the input is %s, which this command does not read", kind.name)
		}
	}
	return nil
}
