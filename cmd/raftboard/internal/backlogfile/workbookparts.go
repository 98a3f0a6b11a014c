package backlogfile

import (
	"archive/zip"
	"cmp"
	"encoding/xml"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"golang.org/x/text/encoding/htmlindex"

	"raftboard/cmd/raftboard/internal/spool"
)

// errLongElement is a constant: an element of a part is longer than a row may be.
var errLongElement = errors.New("an element is too long")

// archive reads the parts of a workbook, which are the XML files in its zip archive, without the library
// excelize. That library shows merges, links, formulas and fonts only after it has built the whole sheet in
// memory, and it takes a damaged sheet for a shorter one.
type archive struct {
	parts        map[string]*zip.File // by name in lower case
	main         string               // the name of workbook.xml
	unpacked     int64                // the size of all parts
	elementBytes int64                // the most that is read for one element
	stopped      func() error         // returns an error once the reading should end
}

// openArchive verifies the size and the checksum of every part.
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

// relation is a part's reference to another part or to an address.
type relation struct{ kind, target string }

// relations returns the relations of the named part, by their ids.
func (a *archive) relations(name string) (map[string]relation, error) {
	found := map[string]relation{}
	return found, a.eachElement(path.Join(path.Dir(name), "_rels", path.Base(name)+".rels"), func(e element) error {
		if e.Name.Local == "Relationship" {
			found[e.attribute("Id")] = relation{path.Base(e.attribute("Type")), e.attribute("Target")}
		}
		return nil
	})
}
