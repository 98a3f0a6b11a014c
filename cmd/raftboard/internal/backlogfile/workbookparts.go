package backlogfile

import (
	"archive/zip"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/text/encoding/htmlindex"

	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/internal/platform"
)

// errLongElement is a constant: an element of a part is longer than a row may be.
var errLongElement = errors.New("an element is too long")

// archive gives the survey the parts of a workbook, which are the XML files in its zip archive.
type archive struct {
	parts        map[string]*zip.File // by name in lower case
	main         string               // the name of workbook.xml
	unpacked     int64                // the size of all parts
	elementBytes int64                // the most that is read for one element
	stopped      func() error         // returns an error once the reading should end
}

// openArchive verifies the size and the checksum of every part. The library excelize takes a damaged part for a shorter one.
func (r *reader) openArchive(raw *spool.Spool) (*archive, error) {
	files, err := zip.NewReader(raw, raw.Size())
	if err != nil {
		return nil, err
	}
	main := slices.IndexFunc(files.File, func(f *zip.File) bool { return strings.HasSuffix(f.Name, "workbook.xml") })
	if main < 0 {
		return nil, errorAt(0, "save an .ods, .xlsb or Numbers file as .xlsx or CSV; unpack an archive, and post the file in it",
			"the input is a zip archive, but not an .xlsx workbook")
	}
	a := &archive{parts: map[string]*zip.File{}, main: partName("", files.File[main].Name), elementBytes: int64(r.limits.rowBytes), stopped: r.opts.Stopped}
	for _, f := range files.File { // archive/zip refuses a part that is longer than it says
		a.unpacked += int64(min(f.UncompressedSize64, uint64(r.limits.fileBytes)+1))
		if err := r.checkUnpacked(a.unpacked, raw.Size(), saveAsCSVHint); err != nil {
			return nil, err
		}
		a.parts[partName("", f.Name)] = f
	}
	for _, f := range files.File { // archive/zip verifies the checksum of a part that is read to its end
		in, err := f.Open()
		if err != nil {
			return nil, err
		}
		_, err = io.Copy(io.Discard, in)
		if err := errors.Join(err, in.Close()); err != nil {
			return nil, err
		}
	}
	return a, nil
}

const copyName = "copy.xlsx"

// copyToFolder makes a folder with a copy of the workbook, and with room for the library to unpack it.
func copyToFolder(raw *spool.Spool, unpacked int64) (dir string, err error) {
	if err := checkRoom(spool.Dir(), raw.Size()+3*unpacked); err != nil {
		return "", err
	}
	if dir, err = os.MkdirTemp(spool.Dir(), "raftboard-"); err != nil {
		return "", err
	}
	file, err := os.Create(filepath.Join(dir, copyName))
	if err == nil {
		_, err = io.Copy(file, raw.Reader())
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		return "", errors.Join(err, os.RemoveAll(dir))
	}
	return dir, nil
}

// checkRoom fails unless dir has that many bytes free. The check is needed because excelize ignores a failed write to its temporary
// files, and then gives wrong cells.
func checkRoom(dir string, bytes int64) error {
	free, err := platform.DiskFree(dir)
	if err != nil {
		return fmt.Errorf("the free space in %s is unknown", dir)
	}
	if free < uint64(bytes) {
		return fmt.Errorf("%s has less than %d bytes free", dir, bytes)
	}
	return nil
}

// partName resolves a reference from one part to another.
func partName(from, target string) string {
	if target = strings.ToLower(strings.ReplaceAll(target, `\`, "/")); !path.IsAbs(target) {
		target = path.Join(path.Dir(from), target)
	}
	return strings.TrimPrefix(path.Clean(target), "/")
}

// element is the start of an XML element.
type element struct {
	xml.StartElement
	decoder *xml.Decoder
}

// decode reads the rest of the element, whose children are then not visited.
func (e element) decode(into any) error { return e.decoder.DecodeElement(into, &e.StartElement) }

func (e element) attribute(name string) string {
	for _, a := range e.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

func isTrue(attribute string) bool { return attribute == "1" || attribute == "true" }

// eachElement visits the elements of a part, at any depth. A missing part has none.
func (a *archive) eachElement(name string, visit func(element) error) error {
	if a.parts[name] == nil {
		return nil
	}
	in, err := a.parts[name].Open()
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }()
	limited := &io.LimitedReader{R: in}
	decoder := xml.NewDecoder(limited)
	decoder.CharsetReader = charsetReader
	for err == nil {
		limited.N = a.elementBytes
		var token xml.Token
		token, err = decoder.Token()
		if start, is := token.(xml.StartElement); is {
			err = cmp.Or(visit(element{start, decoder}), a.stopped())
		}
		if limited.N == 0 {
			return errLongElement
		}
	}
	if err == io.EOF {
		return nil
	}
	return err
}

func charsetReader(label string, in io.Reader) (io.Reader, error) {
	enc, err := htmlindex.Get(label)
	if err != nil {
		return nil, err
	}
	return enc.NewDecoder().Reader(in), nil
}

// targets returns the other parts and the addresses to which the named part refers, by the ids that it uses for them.
func (a *archive) targets(name string) (map[string]string, error) {
	found := map[string]string{}
	return found, a.eachElement(path.Join(path.Dir(name), "_rels", path.Base(name)+".rels"), func(e element) error {
		if e.Name.Local == "Relationship" {
			found[e.attribute("Id")] = e.attribute("Target")
		}
		return nil
	})
}
