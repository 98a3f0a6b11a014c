package state

import (
	"encoding/binary"
	"hash/crc32"
)

// A retried command must have the same body as its first try, so the state remembers a hash of each body.
// This file has a cheaper hash for long bodies.

// longBodyBytes is the size beyond which a body counts as long. It is a rule of feature level 6.
const longBodyBytes = 1024

// bodyChecksums replaces SHA-256 for a long body. Its values would otherwise pass through SHA-256 twice: here, and for the
// digest of the state. The hash only has to notice a caller that reuses the identity of a request by mistake. Whoever forges a
// collision gets the answer to the first request instead of a refusal, and changes nothing. Two different CRCs give 64 check
// bits, and processors have instructions for both.
func bodyChecksums(body []byte) (sums [16]byte) {
	binary.BigEndian.PutUint32(sums[0:], crc32.ChecksumIEEE(body))
	binary.BigEndian.PutUint32(sums[4:], crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)))
	binary.BigEndian.PutUint64(sums[8:], uint64(len(body)))
	return sums
}
