package attachments

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"slices"
	"strings"

	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/transport/internal/blob"
)

const (
	partBytes  = 8 << 20
	blockBytes = 256 << 10 // a node checks a block before it sends any of it; stored manifests depend on this size

	checkpointPrefix = "checkpoint-"
	callsAtOnce      = 8 // concurrent calls to the store, when many objects are checked or deleted
)

var errDamaged = errors.New("it does not match its checksum")

// isLost tells a fault of one file from a fault of the store.
func isLost(err error) bool {
	return errors.Is(err, blob.ErrMissing) || errors.Is(err, blob.ErrShort) || errors.Is(err, errDamaged)
}

// place is where the bytes of one upload are: under the id of the cluster that owns them, and the id of the upload.
type place struct{ owner, upload string }

func placeOf(f *boardpb.StoredFile) place { return place{f.GetOwner(), f.GetUpload()} }

func (p place) part(name string) string    { return path.Join(p.owner, "parts", p.upload, name) }
func (p place) manifest(sum string) string { return path.Join(p.owner, "files", sum, p.upload) }

// A manifest lists the parts of a file. A checkpoint is the manifest of an unfinished upload.
type manifest struct {
	Parts []part `json:"parts"`
	// Only a checkpoint has these: the state of the file's hash so far, and the id of the checkpoint before it.
	HashState []byte `json:"hash_state,omitempty"`
	Previous  string `json:"previous,omitempty"`
}

type part struct {
	Name   string   `json:"name"`
	Size   uint64   `json:"size"`
	Blocks []uint32 `json:"crc32c"`
}

// sealedManifest is the stored form of a manifest. Its checksum covers the object's name too, so that the manifest of one file
// cannot pass for that of another.
type sealedManifest struct {
	Manifest json.RawMessage `json:"manifest"`
	Checksum string          `json:"checksum"`
}

func manifestChecksum(name string, text []byte) string {
	return fmt.Sprintf("%x", sha256.Sum256(append([]byte(name), text...)))
}

func blockChecksum(sum uint32, data []byte) uint32 {
	return crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), data)
}

func (m *manifest) size() (size uint64) {
	for _, p := range m.Parts {
		size += p.Size
	}
	return size
}

func randomID() string {
	var id [16]byte
	_, _ = rand.Read(id[:]) // it never fails
	return hex.EncodeToString(id[:])
}

func isID(text string) bool { return filelist.IsHex(text, 32) }

// isClusterID recognises a UUID, to which a recovery may have added ".r" and its time.
func isClusterID(name string) bool {
	origin, recovered, _ := strings.Cut(name, ".r")
	return isID(strings.ReplaceAll(origin, "-", "")) && strings.Trim(recovered, "0123456789") == ""
}

func (s *Service) putManifest(ctx context.Context, name string, m manifest) error {
	text, err := json.Marshal(m)
	if err == nil {
		text, err = json.Marshal(sealedManifest{text, manifestChecksum(name, text)})
	}
	if err != nil {
		return err
	}
	return s.Store.Put(ctx, name, text)
}

func (s *Service) getManifest(ctx context.Context, name string) (m manifest, _ error) {
	text, err := s.Store.Get(ctx, name)
	if err != nil {
		return m, err
	}
	var sealed sealedManifest
	if json.Unmarshal(text, &sealed) != nil || sealed.Checksum != manifestChecksum(name, sealed.Manifest) || json.Unmarshal(sealed.Manifest, &m) != nil {
		return m, errDamaged
	}
	isMalformed := func(p part) bool {
		blocksNeeded := (p.Size + blockBytes - 1) / blockBytes
		return path.Base(p.Name) != p.Name || p.Size > partBytes || uint64(len(p.Blocks)) != blocksNeeded
	}
	if slices.ContainsFunc(m.Parts, isMalformed) {
		return m, errDamaged
	}
	return m, nil
}

func (s *Service) manifestOf(ctx context.Context, at place, file *boardpb.Attachment) (manifest, error) {
	m, err := s.getManifest(ctx, at.manifest(file.Sha256))
	if err == nil && m.size() != file.Size {
		err = errDamaged
	}
	return m, err
}

// removeParts deletes the objects of an upload whose names begin with prefix.
func (s *Service) removeParts(ctx context.Context, at place, prefix string) error {
	objects, err := s.Store.List(ctx, at.part(""))
	if err != nil {
		return err
	}
	objects = slices.DeleteFunc(objects, func(o blob.Object) bool { return !strings.HasPrefix(o.Name, prefix) })
	return concurrent.Each(len(objects), callsAtOnce, func(i int) error { return s.Store.Remove(ctx, at.part(objects[i].Name)) })
}

// removeUpload deletes the bytes of an upload that the log has discarded, unless they are another cluster's. sum is the
// SHA-256 of the file. If it is "", only the parts are deleted, and no manifest.
func (s *Service) removeUpload(ctx context.Context, at place, sum string) error {
	if at.owner != s.clusterID() {
		return nil
	}
	if sum != "" {
		if err := s.Store.Remove(ctx, at.manifest(sum)); err != nil {
			return err
		}
	}
	return s.removeParts(ctx, at, "")
}
