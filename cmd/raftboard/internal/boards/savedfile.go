package boards

import (
	"errors"
	"fmt"
	"io"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
)

// A saved file may be larger than the memory, so no command keeps its records. A restore reads the file once to check
// it, and again to send it. The cluster refuses records that do not add up to the digest of the first reading.

type (
	recordFunc = func(*boardpb.SnapshotRecord) error
	restFunc   = func(io.Reader) error // reads the archive of attached files that follows the records
)

// savedFile is an open snapshot or board file.
type savedFile struct {
	*userfile.Backup
	path    string
	files   *savedFiles // filled by the first reading
	parse   func(io.Reader, recordFunc, restFunc) error
	damaged func(error) error // turns a fault in the file into the error for the user
}

func (a *app) openSnapshot(path string) (savedFile, error) {
	backup, err := a.console.In.OpenBackup(path)
	parse := func(r io.Reader, each recordFunc, rest restFunc) error {
		_, err := readSnapshot(r, each, rest)
		return err
	}
	return savedFile{backup, path, &savedFiles{}, parse, func(err error) error { return a.noSnapshot(path, err) }}, err
}

func (a *app) openExport(path string) (savedFile, error) {
	backup, err := a.console.In.OpenBackup(path)
	parse := func(r io.Reader, each recordFunc, rest restFunc) error {
		_, err := client.ReadExportAndFiles(userfile.Decoded(r), each, rest)
		return err
	}
	return savedFile{backup, path, &savedFiles{}, parse, func(err error) error { return a.noExport(userfile.Label(path), err) }}, err
}

func (a *app) noExport(label string, err error) error {
	return &exitcode.Error{Status: exitcode.Unacceptable, Msg: fmt.Sprintf("%s: %v", label, err),
		Hint: a.console.Hint("{board-snapshot NAME --to FILE} makes a new one; a file of all boards is for {snapshot-restore}")}
}

func (a *app) notePipedInMemory(cause error) {
	a.console.Warn("note: the backup stays in memory (%v); name a file instead of a pipe, or set %s to a folder with room for it", cause, spool.DirVariable())
}

func readSnapshot(r io.Reader, each recordFunc, rest restFunc) (*boardpb.SnapshotHeader, error) {
	in := fsm.SnapshotReader(r)
	// An error can be ignored here, because the next read gets it again.
	head, _ := in.Peek(4)
	beginsAsText := userfile.MarkedEncoding(string(head)) != nil
	header, err := fsm.ReadSnapshot(node.BehindSeal(in), each)
	if err != nil && beginsAsText {
		return nil, errors.New("it was saved as text, as the > of Windows PowerShell does")
	}
	if err != nil {
		return nil, err
	}
	return header, rest(in)
}

// storedBoard is what the first reading learns of a board.
type storedBoard struct {
	name      string
	rev       uint64
	digest    [16]byte
	records   int
	liveBytes uint64
	// tally is shared by all boards of the same file.
	tally *state.Tally
}

// contents adds up the boards of a file.
type contents struct {
	tally  state.Tally
	boards []*storedBoard
}

func (c *contents) take(r *boardpb.SnapshotRecord) error {
	if err := c.tally.Take(r); err != nil {
		return err
	}
	if r.Board == state.ClusterBoard { // the cluster's own records are not listed as a board
		return nil
	}
	if head := r.GetHead(); head != nil {
		c.boards = append(c.boards, &storedBoard{name: head.Name, rev: head.Rev, liveBytes: head.LiveBytes, tally: &c.tally})
	}
	if len(c.boards) == 0 || c.boards[len(c.boards)-1].name != r.Board {
		return fmt.Errorf("it holds no head of board %q in front of its records", r.Board)
	}
	c.boards[len(c.boards)-1].records++
	return nil
}

func (c *contents) finish() []*storedBoard {
	for _, b := range c.boards {
		b.digest = c.tally.Digest(b.name)
	}
	return c.boards
}

// proveSnapshot checks a snapshot's checksum and digest.
func (f savedFile) proveSnapshot() (header *boardpb.SnapshotHeader, boards []*storedBoard, err error) {
	err = f.Read(func(r io.Reader) (err error) {
		var c contents
		take := func(r *boardpb.SnapshotRecord) error { return errors.Join(f.files.take(r), c.take(r)) }
		if header, err = readSnapshot(r, take, f.files.readArchive); err != nil {
			return err
		}
		boards = c.finish()
		return c.tally.Check(header)
	}, f.damaged)
	return header, boards, err
}

// savedBoard is what a check learns of an export.
type savedBoard struct {
	client.Exported
	files  savedFiles
	stored *storedBoard
}

// prove checks that the records of an export come to the digest that its first line names.
func (s *savedBoard) prove(r io.Reader) (err error) {
	var c contents
	s.files = savedFiles{}
	s.Exported, err = client.ReadExportAndFiles(userfile.Decoded(r), func(r *boardpb.SnapshotRecord) error {
		return errors.Join(s.files.take(r), c.take(r))
	}, s.files.readArchive)
	if err != nil {
		return err
	}
	if len(c.boards) == 0 {
		return fmt.Errorf("it holds no head of board %q", s.Board)
	}
	s.stored = c.finish()[0]
	if got := fmt.Sprintf("%x", s.stored.digest); got != s.Digest || s.stored.rev != s.Rev {
		return fmt.Errorf("it comes to digest %s at rev %d, its first line says %s at rev %d", got, s.stored.rev, s.Digest, s.Rev)
	}
	return nil
}

// errEnough ends a reading before the end of the file.
var errEnough = errors.New("no more records are needed")

// eachRecord reads a file again after it has been checked, and calls each for every record of the given boards. The boards must be in
// the file's order. It calls ended after the last record of each board.
func (f savedFile) eachRecord(boards []*storedBoard, each recordFunc, ended func(*storedBoard) error) error {
	if len(boards) == 0 {
		return nil
	}
	var failed error // from each or ended
	seen := 0        // records of boards[0], the board that is being read
	take := func(r *boardpb.SnapshotRecord) error {
		if r.Board != boards[0].name {
			return nil
		}
		failed = each(r)
		seen++
		if failed == nil && seen == boards[0].records {
			failed = ended(boards[0])
			boards = boards[1:]
			seen = 0
		}
		if failed != nil || len(boards) == 0 {
			return errEnough
		}
		return nil
	}
	err := f.Read(func(r io.Reader) error { return f.parse(r, take, func(io.Reader) error { return nil }) }, f.damaged)
	switch {
	// A callback has failed, or all boards were read. Either way, err only says that take has stopped the reading.
	case failed != nil, len(boards) == 0:
		return failed
	case err == nil:
		return f.damaged(errors.New("it changed while it was read"))
	}
	return err
}
