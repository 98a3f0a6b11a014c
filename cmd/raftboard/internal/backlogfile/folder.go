package backlogfile

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"raftboard/client/worker/workpath"
	"raftboard/cmd/raftboard/internal/gitrepo"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
)

// partBytes is the largest value that one part of a long text file becomes. It does not follow a board's
// limit, because a changed limit would then cut an unchanged file into different parts, which would be
// appended again.
const partBytes = boardpb.DefaultValueBytes

// Skipped is a file or folder that ReadFolder left out.
type Skipped struct{ Path, Reason string }

// ReadFolder makes an item of each text file below dir, or several of a long one. An item's source is the file's
// path within dir, which is also the only column.
func ReadFolder(ctx context.Context, dir string, opts Options) (*File, error) {
	r := newReader(opts, usualLimits())
	r.file.Format = "text files"
	if opts.Format != "" {
		return nil, errorAt(0, "to read the rows of a file, name that file", "--format does not apply to a folder")
	}
	_, badEncoding := encodingOf(nil, opts.Encoding)
	dir, badPath := filepath.Abs(dir)
	root, err := filepath.EvalSymlinks(dir)
	if err := cmp.Or(badEncoding, badPath, err, r.checkOptions(), r.locate(0, []string{"path"}), r.checkColumns(0)); err != nil {
		return nil, err
	}
	top := r.ignoreRulesTop(ctx, root)
	if err := r.readDir(ctx, root, ".", top); err != nil {
		r.file.Close()
		return nil, err
	}
	return r.result(), nil
}

// ignoreRulesTop returns the folder above root at which Git's ignore rules begin, or "" if no rules above root apply. Outside a
// repository, as in an unpacked archive, the rules begin at the highest folder with a .gitignore.
func (r *reader) ignoreRulesTop(ctx context.Context, root string) string {
	top, inRepository := workpath.TopAbove(root)
	for dir := root; !inRepository && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, ".gitignore")); err == nil {
			top = dir
		}
	}
	if top == "" || r.opts.NoIgnore || top == root {
		return ""
	}
	// An error of Ignored is dropped here, because readDir meets and reports it.
	if ignored, _ := gitrepo.Ignored(ctx, top, filepath.Dir(root), filepath.Base(root)); ignored[filepath.Base(root)] {
		r.noteLoss("Git ignores this folder, but you have named it, so only the rules inside it apply")
		return ""
	}
	return top
}

// readDir reads the folder root/within. top is the folder at which Git's ignore rules begin, or "" if none apply yet.
func (r *reader) readDir(ctx context.Context, root, within, top string) error {
	dir := filepath.Join(root, within)
	entries, err := os.ReadDir(dir)
	if err != nil && within == "." {
		return err
	} else if err != nil {
		return r.unreadable("make it readable", err)
	}
	names, ignored := make([]string, len(entries)), map[string]bool{}
	for i, entry := range entries {
		names[i] = entry.Name()
		if names[i] == ".git" || names[i] == ".gitignore" && top == "" {
			top = dir
		}
	}
	if top != "" && !r.opts.NoIgnore {
		if ignored, err = gitrepo.Ignored(ctx, top, dir, names...); err != nil {
			return errorAt(0, "install git or mend the repository; or add --no-ignore to read the ignored files too", "git cannot tell which files it ignores: %v", err)
		}
	}
	for _, entry := range entries {
		name, path := filepath.Join(within, entry.Name()), filepath.Join(dir, entry.Name())
		r.path = strings.ToValidUTF8(filepath.ToSlash(name), "\ufffd")
		err = ctx.Err()
		switch {
		case strings.HasPrefix(entry.Name(), "."):
			r.skip("hidden")
		case ignored[entry.Name()]:
			r.skip("ignored by Git")
		case entry.Type()&fs.ModeSymlink != 0:
			r.skip("link") // a target inside the folder is read or skipped under its own name
		case entry.IsDir():
			err = r.readDir(ctx, root, name, top)
		case !entry.Type().IsRegular():
			r.skip("not a regular file")
		default:
			err = r.addFile(path)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// skip lists the current path as left out.
func (r *reader) skip(reason string) {
	r.file.Skipped = append(r.file.Skipped, Skipped{Path: r.path, Reason: reason})
}

// unreadable refuses the folder for the current path, which may hold text that the user wants.
func (r *reader) unreadable(hint string, cause any) error {
	return errorAt(0, hint+"; to leave it out, list it in a .gitignore", "%s: %v", quote(r.path), cause)
}

// addFile adds a text file, and skips any other.
func (r *reader) addFile(path string) error {
	data, err := readAtMost(path, r.limits.rowBytes+1)
	if err != nil {
		return r.unreadable("make it readable", err)
	}
	// --encoding applies only to a file that is not plain UTF-8, because a folder may mix UTF-8 with an older encoding.
	label := r.opts.Encoding
	if utf8.Valid(data) && !bytes.ContainsRune(data, 0) {
		label = ""
	}
	if isBinary(data, label) {
		r.skip("binary")
		return nil
	}
	if len(data) > r.limits.rowBytes {
		return r.unreadable("split it, or name it in --from to load its lines", "it is larger than "+render.Bytes(uint64(r.limits.rowBytes)))
	}
	var decoded strings.Builder
	raw := io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data)))
	if _, err := decode(&decoded, raw, label); err != nil {
		return r.unreadable(encodingAdvice(raw), err)
	}
	text := strings.TrimRight(decoded.String(), " \t\n")
	if isBlank(text) {
		r.skip("empty")
		return nil
	}
	return r.addParts(text)
}

func readAtMost(path string, bytes int) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	return io.ReadAll(io.LimitReader(file, int64(bytes)))
}

// isBinary tells whether a file has a control character below the bell. Logs do have later ones, such as bells and escapes.
func isBinary(data []byte, label string) bool {
	if enc, _ := encodingOf(data[:min(4, len(data))], label); enc != unicode.UTF8 { // ReadFolder has checked the label
		data, _ = enc.NewDecoder().Bytes(data) // decode reports what is invalid
	}
	return bytes.HasPrefix(data, []byte("%PDF-")) || bytes.ContainsAny(data, "\x00\x01\x02\x03\x04\x05\x06")
}

// addParts adds a text as one item, or as several if it exceeds partBytes. It cuts after a paragraph, a line or a word,
// if one ends in the second half of the part.
func (r *reader) addParts(text string) error {
	for line := 1; text != ""; {
		end := min(len(text), partBytes)
		// Shorten the part until it ends between two characters, and fits even with the quotes and escapes of a JSON string.
		for end < len(text) && !utf8.RuneStart(text[end]) || len(render.AppendString(nil, text[:end])) > partBytes {
			end -= 1 + end/64
		}
		for _, gap := range []string{"\n\n", "\n", " "} {
			if at := strings.LastIndex(text[:end], gap); end < len(text) && at > end/2 {
				end = at + len(gap)
				break
			}
		}
		if err := r.add(line, render.AppendString(nil, text[:end]), []string{r.path}); err != nil {
			return err
		}
		line += strings.Count(text[:end], "\n")
		text = text[end:]
	}
	return nil
}
