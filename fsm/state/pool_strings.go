package state

import "strings"

// Texts makes short strings that live for one command, and puts several into one allocation. A string that lives
// longer keeps the others of its block in memory, so the blocks are small. A Texts must not be copied.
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
