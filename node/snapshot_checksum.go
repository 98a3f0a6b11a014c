package node

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"hash"
	"hash/crc32"
	"hash/crc64"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// A snapshot ends with its SHA-256, which costs a third of a restart on a processor without SHA instructions. A node
// computes it once, while it writes or receives the snapshot. From then on the file's CRC shows that nothing has changed.

var (
	errSnapshotChanged = errors.New("CRC mismatch: the file has changed since it was written")
	errArrivedDamaged  = errors.New("the snapshot does not match its checksum: a bit of it changed on the way")
)

// checkedSnapshots opens the files of the library's store. The library's own Open says nothing while it checks
// gigabytes, and does not notice if the disk answers differently when they are read again.
type checkedSnapshots struct {
	raft.SnapshotStore
	dir string
	log hclog.Logger
}

// Open reads the whole file first, so that nobody decodes or sends a damaged one.
func (s checkedSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	var meta struct {
		raft.SnapshotMeta
		CRC []byte
	}
	text, err := os.ReadFile(filepath.Join(s.dir, id, "meta.json"))
	if err == nil {
		err = json.NewDecoder(bytes.NewReader(text)).Decode(&meta)
	}
	if err != nil {
		return nil, nil, err
	}
	file, err := os.Open(filepath.Join(s.dir, id, "state.bin"))
	if err != nil {
		return nil, nil, err
	}
	// stored is the CRC that the library has saved. quick is a cheaper one, with which checkedFile checks the second read.
	stored, quick := crc64.New(crc64.MakeTable(crc64.ECMA)), crc32.New(crc32.MakeTable(crc32.Castagnoli))
	size, err := io.Copy(io.MultiWriter(stored, quick, &byteCounter{log: s.log, doing: "checking a snapshot"}), file)
	if err == nil && !bytes.Equal(stored.Sum(nil), meta.CRC) {
		err = errSnapshotChanged
	}
	if err == nil {
		_, err = file.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	want := quick.Sum32()
	quick.Reset()
	return &meta.SnapshotMeta, &checkedFile{ReadCloser: file, left: size, sum: quick, want: want}, nil
}

// checkedFile is a snapshot that matched its CRC when it was opened. If this second read gives other bytes, it fails in place of
// returning the last of them.
type checkedFile struct {
	io.ReadCloser
	left int64
	sum  hash.Hash32
	want uint32
}

func (f *checkedFile) Read(b []byte) (int, error) {
	n, err := f.ReadCloser.Read(b)
	f.sum.Write(b[:n])
	f.left -= int64(n)
	if ended := f.left <= 0 || errors.Is(err, io.EOF); ended && f.sum.Sum32() != f.want {
		return 0, errSnapshotChanged
	}
	return n, err
}

func isChecked(r io.Reader) bool {
	_, is := r.(*checkedFile)
	return is
}

// selfChecking tells fsm.FSM.Restore that it may leave out the SHA-256.
type selfChecking struct{ io.ReadCloser }

func (selfChecking) ChecksItself() {}

// checkedArrival is a leader's snapshot. It fails at its end if the SHA-256 is wrong, so that raft does not store it.
type checkedArrival struct {
	from    io.Reader
	content int64 // how many bytes are still to come before the checksum
	sum     hash.Hash
	stated  []byte // the checksum at the snapshot's end, as far as it has arrived
}

func checkArrival(from io.Reader, size int64) io.Reader {
	return &checkedArrival{from: io.LimitReader(from, size), content: max(0, size-sha256.Size), sum: sha256.New()}
}

func (a *checkedArrival) Read(b []byte) (int, error) {
	n, err := a.from.Read(b)
	content := min(int64(n), a.content)
	a.sum.Write(b[:content])
	a.content -= content
	a.stated = append(a.stated, b[content:n]...)
	isWhole := len(a.stated) == sha256.Size // raft itself refuses one that is cut off
	if isWhole && !bytes.Equal(a.stated, a.sum.Sum(nil)) {
		return n, errArrivedDamaged
	}
	return n, err
}
