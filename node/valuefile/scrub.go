package valuefile

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"os"
	"slices"

	"raftboard/fsm/values"
	"raftboard/internal/platform"
)

// Freeing a value leaves its bytes in the file, and a removed value may not be freed for long: an old View shows it, or the array
// of a key's versions still points to it. So a scrub does not rely on the garbage collector. It begins with the whole file, takes
// away the values that the state still has and those that are written meanwhile, and overwrites the rest. Free space gets zeros.
// A value that somebody may still read is encrypted in its place, with a key that is only in memory, and goes when the value does.

// scrubStepBytes are overwritten at a time. A write waits for one such step at most.
const scrubStepBytes = 256 << 10

// A Scrub removes from the file all but the values that it is told to keep. A Store runs one at a time.
type Scrub struct {
	store *Store
	key   cipher.Block
	left  pieces // what has yet to be overwritten; Store.mu guards it
	busy  extent // the range that is being overwritten, or was last; Store.mu guards it
}

// BeginScrub starts a scrub of all that has been put so far. The caller must End it.
func (s *Store) BeginScrub() (*Scrub, error) {
	var secret [32]byte
	_, _ = rand.Read(secret[:]) // it never fails
	key, err := aes.NewCipher(secret[:])
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// The buffer may hold a removed value, which would reach the file after the scrub.
	if err := s.flush(); err != nil {
		return nil, err
	}
	s.scrub = &Scrub{store: s, key: key}
	s.scrub.left.add(piece{extent: extent{0, s.size}})
	return s.scrub, nil
}

// End stops the scrub, whether or not it is complete.
func (c *Scrub) End() {
	c.store.mu.Lock()
	defer c.store.mu.Unlock()
	c.store.scrub = nil
}

// Keep leaves a value in the file.
func (c *Scrub) Keep(ref *values.Ref) {
	c.store.mu.Lock()
	defer c.store.mu.Unlock()
	c.left.cut(extent{ref.Offset, int64(ref.Length)})
}

// spare keeps the scrub away from the place of a new value. The caller holds Store.mu, and overwrites all of that place.
func (c *Scrub) spare(place extent) {
	c.left.cut(place)
	if place.offset < c.busy.end() && c.busy.offset < place.end() {
		c.store.overwriting.Lock()
		defer c.store.overwriting.Unlock()
		c.busy = extent{}
	}
}

// Overwrite overwrites all that was not kept, and syncs the file. It stops early when it has encrypted about mostEncrypted bytes.
// The caller may then collect garbage, since freed values are much cheaper to remove, and call it again.
// After an error, only a new scrub can succeed.
func (c *Scrub) Overwrite(ctx context.Context, mostEncrypted int64) (isComplete bool, _ error) {
	s := c.store
	buffer := make([]byte, scrubStepBytes)
	for encrypted := int64(0); ctx.Err() == nil && encrypted < mostEncrypted; {
		p, found := c.take()
		if !found {
			return true, s.makeDurable()
		}
		var err error
		if p.key == nil {
			err = s.zero(p.extent, buffer[:p.length])
		} else {
			err = s.encrypt(p, buffer[:p.length])
			encrypted += p.length
		}
		s.overwriting.Unlock()
		if err != nil {
			s.mu.Lock()
			s.forgetKeys(p.extent)
			s.mu.Unlock()
			return false, err
		}
	}
	return false, ctx.Err()
}

// take picks the next range, which has a key if it is not free. If there is one, take locks Store.overwriting. The disk is used
// without Store.mu, so only a caller who wants that very range waits for it.
func (c *Scrub) take() (p piece, found bool) {
	s := c.store
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		p, found = c.left.firstIn(extent{0, s.size}) // Trim may have cut the rest off
		if !found {
			return piece{}, false
		}
		earlier, isEncrypted := s.encrypted.firstIn(p.extent)
		if !isEncrypted {
			break
		}
		c.left.cut(earlier.extent)
	}
	until, isInUse := s.space.runFrom(p.offset)
	p = p.part(p.offset, min(until, s.size, p.offset+scrubStepBytes))
	if isInUse {
		p.key = c.key
		s.encrypted.add(p)
		s.hasEncrypted.Store(true)
	}
	c.left.cut(p.extent)
	c.busy = p.extent
	s.overwriting.Lock()
	return p, true
}

func (s *Store) makeDurable() error {
	// A new value in the buffer has yet to overwrite the old one in its place.
	s.mu.Lock()
	err := s.flush()
	s.mu.Unlock()
	if file, isReal := s.file.(interface{ Sync() error }); isReal && err == nil {
		return file.Sync() // or a power failure could bring the old bytes back
	}
	return err
}

// runFrom tells whether a byte is in use, and where that changes.
func (s *space) runFrom(offset int64) (until int64, isInUse bool) {
	if offset >= s.end {
		return math.MaxInt64, false
	}
	at := extent{offset: offset}
	if before, found := first(s.byOffset.Descend, at); found && before.end() > offset {
		return before.end(), false
	}
	if after, found := first(s.byOffset.Ascend, at); found {
		return after.offset, true
	}
	return s.end, true
}

// crypt encrypts or decrypts the bytes of a piece. The counter is the place in the file, so any part can be decrypted alone.
func (p piece) crypt(bytes []byte) {
	var counter, skipped [aes.BlockSize]byte
	binary.BigEndian.PutUint64(counter[aes.BlockSize/2:], uint64(p.offset/aes.BlockSize))
	stream := cipher.NewCTR(p.key, counter[:])
	stream.XORKeyStream(skipped[:], skipped[:p.offset%aes.BlockSize])
	stream.XORKeyStream(bytes, bytes)
}

func (s *Store) encrypt(p piece, buffer []byte) error {
	n, err := s.readForScrub(buffer, p.offset)
	if err != nil || n == 0 {
		return err
	}
	p.crypt(buffer[:n])
	_, err = s.file.WriteAt(buffer[:n], p.offset)
	return err
}

// readForScrub may find the file shorter, if Trim has run meanwhile.
func (s *Store) readForScrub(buffer []byte, offset int64) (int, error) {
	n, err := s.file.ReadAt(buffer, offset)
	if errors.Is(err, io.EOF) {
		return n, nil
	}
	return n, err
}

// readStored reads a value from the file, and decrypts it if a scrub has encrypted it.
func (s *Store) readStored(value []byte, offset int64) error {
	// A range is marked before it is overwritten, so a value that is unmarked after the read was whole.
	if _, err := s.file.ReadAt(value, offset); err != nil || !s.hasEncrypted.Load() {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	place := extent{offset, int64(len(value))}
	if _, isEncrypted := s.encrypted.firstIn(place); !isEncrypted {
		return nil
	}
	s.overwriting.Lock()
	defer s.overwriting.Unlock()
	_, err := s.file.ReadAt(value, offset)
	s.encrypted.each(place, func(p piece) { p.crypt(value[p.offset-offset:][:p.length]) })
	return err
}

// forgetKeys needs s.mu.
func (s *Store) forgetKeys(place extent) {
	if s.encrypted.length > 0 {
		s.encrypted.cut(place)
		s.hasEncrypted.Store(s.encrypted.length > 0)
	}
}

// giveBack makes a range free. It needs s.mu.
func (s *Store) giveBack(g gap) {
	s.forgetKeys(g.extent)
	s.space.free(g)
}

// zero makes a range read as zeros, without filling the holes that the file has.
func (s *Store) zero(place extent, buffer []byte) error {
	if file, isReal := s.file.(*os.File); isReal && place.length >= leastHole {
		if err := platform.PunchHole(file, place.offset, place.length); !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	n, err := s.readForScrub(buffer, place.offset)
	if err != nil {
		return err
	}
	old := buffer[:n]
	from := slices.IndexFunc(old, func(b byte) bool { return b != 0 })
	if from < 0 {
		return nil
	}
	for old[n-1] == 0 {
		n--
	}
	clear(old)
	_, err = s.file.WriteAt(old[from:n], place.offset+int64(from))
	return err
}
