package transfer

import (
	"crypto/sha256"
	"encoding"
	"encoding/hex"
	"hash"
	"slices"
)

// A Hasher may fall this far behind, so that it has work while its caller waits for the disk or the network.
const hashBlocks, hashBlockBytes = 6, 256 << 10

// Hasher computes a SHA-256 in the background, because on a processor without SHA instructions that takes
// longer than all the rest of a transfer. One goroutine at a time may use it. It needs no closing.
type Hasher struct {
	hash hash.Hash
	free chan []byte
	idle chan struct{} // closed when all that was asked for so far is done
}

// NewHasher begins a hash.
func NewHasher() *Hasher {
	h := &Hasher{hash: sha256.New(), free: make(chan []byte, hashBlocks), idle: make(chan struct{})}
	for range hashBlocks {
		h.free <- nil
	}
	close(h.idle)
	return h
}

func (h *Hasher) enqueue(do func()) {
	earlier, done := h.idle, make(chan struct{})
	h.idle = done
	go func() {
		<-earlier
		do()
		close(done)
	}()
}

// Add copies the data, so the caller may use it again at once.
func (h *Hasher) Add(data []byte) {
	for piece := range slices.Chunk(data, hashBlockBytes) {
		block := append(<-h.free, piece...)
		h.enqueue(func() {
			h.hash.Write(block)
			h.free <- block[:0]
		})
	}
}

// State returns at once. The function that it returns waits until the data added so far is hashed, and gives the state of the hash
// at that point. Any goroutine may call that function.
func (h *Hasher) State() func() ([]byte, error) {
	var state []byte
	var err error
	h.enqueue(func() { state, err = h.hash.(encoding.BinaryMarshaler).MarshalBinary() })
	done := h.idle
	return func() ([]byte, error) {
		<-done
		return state, err
	}
}

// Restore continues from a State.
func (h *Hasher) Restore(state []byte) error {
	<-h.idle
	return h.hash.(encoding.BinaryUnmarshaler).UnmarshalBinary(state)
}

// Sum returns the hash of the data so far, in hexadecimal.
func (h *Hasher) Sum() string {
	<-h.idle
	return hex.EncodeToString(h.hash.Sum(nil))
}
