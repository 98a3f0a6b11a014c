package kept

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"raftboard/client/worker/attachfile"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/platform"
)

const (
	maxBytes   = 20 << 30
	maxOutputs = 1000
)

// Output is the record of what one attempt has made. It is stored beside the attempt's files.
type Output struct {
	Key  string
	Task string // a hash of what the job was given
	// After has the patterns that the item comes after (--after), if the cluster could be asked for them.
	After       []string
	BeganWallMs int64
	Generation  uint64 // of the last attempt that tried to store it
	Result      []byte
	ResultsKey  string
	Cites       []string
	FromStdout  bool
	Command     string            // a hash of the command line that has made it, if it has one
	TooLarge    bool              // the board has refused the size of Result
	Hidden      attachfile.Hidden // what the job has chosen for its hidden files
	// Attachments are files of the result that were uploaded, and of which this machine has no copy.
	Attachments []*boardpb.Attachment
	// Draft is what the job has printed, as long as no result could be made of it. It lies in a file of its own.
	Draft   []byte `json:"-"`
	Listing string // see Place.listing
}

// Error says where the output is that could not be stored.
type Error struct {
	Cause error
	Where string
}

// Error begins with the place, because the board cuts a long reason.
func (e *Error) Error() string { return fmt.Sprintf("%s: %v", e.Where, e.Cause) }
func (e *Error) Unwrap() error { return e.Cause }

// ErrNeedsJob is a reason for giving an item back. The queue's budget is spent, and the board granted the item only so that the
// worker could store or land work that was already finished. But the worker has found that the job has to run again.
var ErrNeedsJob = errors.New("its job has to run again, so it waits for its budget")

// ErrNotRunAgain begins the reason for parking an item whose kept output still makes no result that the board takes.
var ErrNotRunAgain = errors.New("the job did not run again (if you have corrected it, use retry --note TEXT)")

// Root is the folder of all outputs.
func Root() string { return filepath.Join(os.TempDir(), fmt.Sprint("raftboard-kept-", os.Getuid())) }

// rootIsOurs guards against another user who has made the folder first, in order to read or forge results.
func rootIsOurs() bool {
	info, err := os.Lstat(Root())
	return err == nil && info.IsDir() && platform.IsPrivate(info)
}

// Hash is a short name for some texts.
func Hash(parts ...string) string {
	return fmt.Sprintf("%.12x", sha256.Sum256(fmt.Appendf(nil, "%q", parts)))
}

// Place is the folder for the output of one item.
type Place string

// PlaceOf takes whatever tells an item from all others.
func PlaceOf(item ...string) Place { return Place(filepath.Join(Root(), Hash(item...))) }

// Files is the directory of the files.
func (p Place) Files() string { return p.path("files") }

// Shown is where a person finds the output: the directory of the files, unless what could not be stored lies beside that.
func (p Place) Shown() string {
	if _, err := os.Stat(p.path(draftFile)); err == nil || platform.IsEmptyDir(p.Files()) {
		return string(p)
	}
	return p.Files()
}

// Where tells a person where the output is. host is the name of this machine.
func (p Place) Where(host string) string {
	return fmt.Sprintf("the output is kept on %s in %s", host, p.Shown())
}

func (p Place) path(name string) string { return filepath.Join(string(p), name) }

// Keep moves dir here, in place of the item's earlier output. It copies a directory that cannot be moved. dir may also be p.Files(),
// or "" for an output without files.
func (p Place) Keep(dir string, out Output) error {
	if dir != p.Files() {
		if err := p.take(dir); err != nil {
			return err
		}
	}
	// The copy of the result is for a person, who could not read it in the record.
	if err := cmp.Or(p.setFile(draftFile, out.Draft), p.setFile("value.json", out.Result)); err != nil {
		return err
	}
	var bytes int64
	out.Listing, bytes = p.listing(out)
	return cmp.Or(os.WriteFile(p.path("bytes"), strconv.AppendInt(nil, bytes, 10), 0o600), p.Write(out))
}

// KeepIfRoom is Keep for a caller that cannot stop its worker once the folder is full.
func (p Place) KeepIfRoom(dir string, out Output) error {
	if IsFull() {
		return fmt.Errorf("%s is full, so remove what you do not need there", Root())
	}
	return p.Keep(dir, out)
}

const draftFile = "stdout"

// take empties the place, and moves dir into it.
func (p Place) take(dir string) error {
	if err := os.Mkdir(Root(), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	} else if !rootIsOurs() {
		return fmt.Errorf("%s is not private to this user, so remove it or set TMPDIR", Root())
	}
	if err := cmp.Or(p.Remove(), os.Mkdir(string(p), 0o700)); err != nil {
		return err
	}
	if dir == "" {
		return os.Mkdir(p.Files(), 0o700)
	}
	makeLinksRelative(dir)
	if os.Rename(dir, p.Files()) != nil {
		if err := os.CopyFS(p.Files(), os.DirFS(dir)); err != nil {
			return errors.Join(err, p.Remove())
		}
	}
	return nil
}

// setFile writes a file, or removes it if data is nil.
func (p Place) setFile(name string, data []byte) error {
	if data == nil {
		return os.RemoveAll(p.path(name))
	}
	return os.WriteFile(p.path(name), data, 0o600)
}

// listing returns a hash of the parts of an output, and their size. A worker that lacks or does not know one of the parts computes
// another hash, and so does not take the rest for the whole.
func (p Place) listing(out Output) (hash string, bytes int64) {
	hash, bytes = list(p.Files())
	if out.Draft != nil || len(out.Attachments) > 0 {
		hash = Hash(hash, fmt.Sprint(len(out.Draft), len(out.Attachments)))
	}
	return hash, bytes + int64(len(out.Draft)+len(out.Result))
}

// makeLinksRelative rewrites the symbolic links inside dir, so that they still work after dir is moved. If it cannot replace a
// link, the job will have to run again.
func makeLinksRelative(dir string) {
	_ = filepath.WalkDir(dir, func(link string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type() == fs.ModeSymlink {
			below, inside := attachfile.Resolve(dir, link)
			target, err := filepath.Rel(filepath.Dir(link), filepath.Join(dir, below))
			if next := platform.TempBeside(link); inside && err == nil && os.Symlink(target, next) == nil {
				return os.Rename(next, link)
			}
		}
		return nil
	})
}

// list returns a hash of the names and sizes of the files below dir, and their total size. It leaves out what Finder or Explorer
// adds when somebody looks at the folder.
func list(dir string) (hash string, bytes int64) {
	var files []string
	_ = filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() && !attachfile.Include.LeavesOut(path[len(dir):]) { // an upload reports what cannot be read
			files = append(files, fmt.Sprint(info.Size(), path[len(dir):]))
			bytes += info.Size()
		}
		return nil
	})
	return Hash(files...), bytes
}

// Write replaces the record.
func (p Place) Write(out Output) error {
	text, _ := json.Marshal(out) // it has only texts and numbers
	if err := os.WriteFile(p.path("new"), text, 0o600); err != nil {
		return err
	}
	return platform.Rename(p.path("new"), p.path("result.json"))
}

// Read returns the record. It finds nothing if a person or a cleaner has removed some of the files, because the rest must not pass
// for the whole output.
func (p Place) Read() (out Output, found bool) {
	if !rootIsOurs() {
		return out, false
	}
	text, err := os.ReadFile(p.path("result.json"))
	if err != nil || json.Unmarshal(text, &out) != nil {
		return out, false
	}
	out.Draft, _ = os.ReadFile(p.path(draftFile)) // the listing tells whether there must be one
	listing, _ := p.listing(out)
	return out, out.Listing == listing
}

// Remove deletes the output.
func (p Place) Remove() error {
	return platform.RemoveAll(string(p))
}

// IsFull tells whether the outputs have reached a bound. None is removed to make room, because each may be the only copy of paid work.
func IsFull() bool {
	if !rootIsOurs() {
		return false
	}
	entries, _ := os.ReadDir(Root()) // Keep reports a folder that cannot be used
	var total int64
	for _, entry := range entries {
		text, _ := os.ReadFile(filepath.Join(Root(), entry.Name(), "bytes")) // another worker may be about to write it
		bytes, _ := strconv.ParseInt(string(text), 10, 64)
		total += bytes
	}
	return len(entries) >= maxOutputs || total >= maxBytes
}
