package state

import "strings"

// Texts makes short strings that live for one command, several to an allocation. A string that is kept for
// longer keeps the others of its block alive, so the blocks are small. A Texts must not be copied.
type Texts struct{ block strings.Builder }

const textBlock = 256

// Of returns a string with these bytes.
func (t *Texts) Of(b []byte) string {
	if t.block.Cap()-t.block.Len() < len(b) {
		t.block.Reset()
		t.block.Grow(max(textBlock, len(b)))
	}
	from := t.block.Len()
	t.block.Write(b)
	return t.block.String()[from:]
}
