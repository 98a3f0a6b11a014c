package transfer

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestAHasherTakesAReusedBufferAndContinuesFromEachState(t *testing.T) {
	content := make([]byte, 2*hashBlocks*hashBlockBytes+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	want := fmt.Sprintf("%x", sha256.Sum256(content))
	h, buffer, states := NewHasher(), make([]byte, 2*hashBlockBytes+7), map[int]func() ([]byte, error){}
	for piece := range slices.Chunk(content, len(buffer)) {
		states[len(states)*len(buffer)] = h.State()
		h.Add(buffer[:copy(buffer, piece)])
	}
	if got := h.Sum(); got != want {
		t.Fatalf("the hash is %s, want %s", got, want)
	}
	for offset, await := range states {
		state, err := await()
		if err == nil {
			err = h.Restore(state)
		}
		if h.Add(content[offset:]); err != nil || h.Sum() != want {
			t.Errorf("from byte %d on: %s, %v; want %s", offset, h.Sum(), err, want)
		}
	}
}
