package lease

import (
	"encoding/base32"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/lazyregexp"
)

// Handle names one grant of one key. It is no credential: the board accepts it only from the
// principal that owns the loop, which is the session on the board that holds the lease.
type Handle struct {
	Incarnation string
	Loop        string
	Key         string
	Generation  uint64
}

// handleSyntax is a constant: the three parts of a handle's text. They are the key with ~ in place of /, the
// generation, and the ids of the incarnation and the loop together with a checksum.
var handleSyntax = lazyregexp.New(`^([\w.~-]{1,256})\.([1-9]\d{0,19})\.([a-z2-7]{29})$`)

// idEncoding is a constant: base32 in lower case.
var idEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// String returns text that needs no escaping in a URL, in JSON or in a shell. Its checksum keeps a
// copying mistake from being reported as a lost lease.
func (h Handle) String() string {
	name := fmt.Sprintf("%s.%d.", strings.ReplaceAll(h.Key, "/", "~"), h.Generation)
	// The error is ignored, because a malformed id only leads to a handle that Parse refuses.
	ids, _ := hex.DecodeString(strings.TrimPrefix(h.Incarnation, "b-") + strings.TrimPrefix(h.Loop, "l-"))
	return sealed(name, ids)
}

// sealed appends data to a name, with a checksum of both.
func sealed(name string, data []byte) string {
	sum := crc32.ChecksumIEEE(append([]byte(name), data...))
	return name + idEncoding.EncodeToString(binary.BigEndian.AppendUint16(data, uint16(sum)))
}

// Parse reads what String wrote. Its error is a *client.Error with the code bad_request.
func Parse(text string) (Handle, error) {
	if m := handleSyntax.FindStringSubmatch(text); m != nil {
		generation, _ := strconv.ParseUint(m[2], 10, 64) // an overflow fails the comparison below
		ids, _ := idEncoding.DecodeString(m[3])          // the syntax admits only what decodes
		h := Handle{Incarnation: fmt.Sprintf("b-%x", ids[:8]), Loop: fmt.Sprintf("l-%x", ids[8:16]),
			Key: strings.ReplaceAll(m[1], "~", "/"), Generation: generation}
		if h.String() == text {
			return h, nil
		}
	}
	return Handle{}, badRequest("lease", "this is not a lease handle, or it was not copied exactly",
		"copy it from the answer to your claim, or from the list of claims")
}

// HandleOf returns the handle of a held lease that was read from a board.
func HandleOf(b *client.Board, held *boardpb.Lease) Handle {
	return Handle{Incarnation: b.Incarnation(), Loop: held.GetLoop(), Key: held.GetKey(), Generation: held.GetGeneration()}
}

// Ref names the lease in the ForClaim or Fence of a write.
func (h Handle) Ref() *boardpb.LeaseRef {
	return &boardpb.LeaseRef{Key: h.Key, Generation: h.Generation}
}

// Attach returns the loop that writes under the lease must use.
func (h Handle) Attach(c *client.Client, board string) *client.Loop {
	return c.BoardOf(board, h.Incarnation).AttachLoop(h.Loop)
}

func badRequest(field, message, hint string) error {
	return &client.Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: field, Message: field + ": " + message, Hint: hint}}
}
