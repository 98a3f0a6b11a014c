package state

// RecordsDigest covers the records of all boards. Unlike Digest, it stays the same when only the time moves.
func (v *View) RecordsDigest() [16]byte {
	var all Sum
	boardsOf(v).Scan(func(_ string, b *published) bool {
		all = all.plus(b.sum)
		return true
	})
	return all.Bytes()
}
