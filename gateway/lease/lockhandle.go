package lease

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/lazyregexp"
)

// pathHashBytes is the length of the hash that stands for a path in a handle. It only has to tell
// apart the locks of one loop.
const pathHashBytes = 5

// LockHandle names the locks that one request was granted. Their paths may be far too long for a URL, so the handle
// leaves them out, and we look them up among the leases of the loop (the session on the board) that holds them.
// Like a Handle, it is no credential.
type LockHandle struct {
	Incarnation string
	Loop        string
	Generation  uint64
	Count       int // of the paths

	// pathHashes has a hash of the path and generation of each lock. Generation alone could not identify the locks, because a
	// path that the loop had locked before keeps its older generation. A loop that was opened for one request holds nothing
	// older, so its handle has no hashes, and stands for the locks of exactly this generation.
	pathHashes []byte
}

// lockHandleSyntax is a constant: it matches lock:GENERATION.COUNT.DATA. DATA encodes the id of the incarnation, the id
// of the loop, the path hashes and a checksum. The colon keeps it apart from the handle of a claim.
var lockHandleSyntax = lazyregexp.New(`^lock:([1-9]\d{0,19})\.([1-9]\d{0,2})\.([a-z2-7]{29,})$`)

// IsLockHandle tells the text of a LockHandle from that of a Handle.
func IsLockHandle(text string) bool { return strings.HasPrefix(text, boardpb.LockPrefix) }

func pathHash(key string, generation uint64) []byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", key, generation))
	return sum[:pathHashBytes]
}

// Names reports whether a lease of the handle's loop belongs to the grant.
func (h LockHandle) Names(key string, generation uint64) bool {
	if !strings.HasPrefix(key, boardpb.LockPrefix) || generation > h.Generation {
		return false
	}
	wanted := pathHash(key, generation)
	for one := range slices.Chunk(h.pathHashes, pathHashBytes) {
		if bytes.Equal(one, wanted) {
			return true
		}
	}
	return len(h.pathHashes) == 0 && generation == h.Generation
}

// String returns text that needs no escaping in a URL, in JSON or in a shell.
func (h LockHandle) String() string {
	name := fmt.Sprintf("%s%d.%d.", boardpb.LockPrefix, h.Generation, h.Count)
	ids, _ := hex.DecodeString(strings.TrimPrefix(h.Incarnation, "b-") + strings.TrimPrefix(h.Loop, "l-"))
	return sealed(name, append(ids, h.pathHashes...))
}

// ParseLock reads what String wrote. Its error is a *client.Error with the code bad_request.
func ParseLock(text string) (LockHandle, error) {
	if m := lockHandleSyntax.FindStringSubmatch(text); m != nil {
		generation, _ := strconv.ParseUint(m[1], 10, 64) // an overflow fails the comparison below
		count, _ := strconv.Atoi(m[2])
		// The two ids take 8 bytes each, and the checksum takes 2.
		if data, _ := idEncoding.DecodeString(m[3]); len(data) == 18 || len(data) == 18+count*pathHashBytes {
			h := LockHandle{Incarnation: fmt.Sprintf("b-%x", data[:8]), Loop: fmt.Sprintf("l-%x", data[8:16]),
				Generation: generation, Count: count, pathHashes: data[16 : len(data)-2]}
			if h.String() == text {
				return h, nil
			}
		}
	}
	return LockHandle{}, badRequest("lock", "this is not the handle of a lock, or it was not copied exactly",
		"copy the member lock from the answer to POST /locks")
}

// inLoop is the handle under which Loops.Do sends a command for the grant.
func (h LockHandle) inLoop() Handle { return Handle{Incarnation: h.Incarnation, Loop: h.Loop} }
