package lease

import (
	"encoding/base32"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"strconv"
	"strings"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// Handle names one grant of one key. It is no credential: the board accepts it only from the
// principal that owns the loop, which is the session on the board that holds the lease.
type Handle struct {
	Incarnation string
	Loop        string
	Key         string
	Generation  uint64
}

// A handle's text has three parts, with dots between them: the key with ~ in place of /, the generation, and the ids of the
// incarnation and the loop together with a checksum.
const (
	maxKeyBytes = 256
	idBytes     = 8 // of each id
	sumBytes    = 2
)

// idEncoding is a constant: base32 in lower case.
var idEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// String returns text that needs no escaping in a URL, in JSON or in a shell. Its checksum keeps a
// copying mistake from being reported as a lost lease.
func (h Handle) String() string {
	name := handleName(strings.ReplaceAll(h.Key, "/", "~"), h.Generation)
	// The error is ignored, because a malformed id only leads to a handle that Parse refuses.
	ids, _ := hex.DecodeString(strings.TrimPrefix(h.Incarnation, "b-") + strings.TrimPrefix(h.Loop, "l-"))
	return sealed(name, ids)
}

func handleName(key string, generation uint64) string {
	return key + "." + strconv.FormatUint(generation, 10) + "."
}

// sealed appends data to a name, with a checksum of both.
func sealed(name string, data []byte) string {
	summed := append(append(make([]byte, 0, len(name)+len(data)+sumBytes), name...), data...)
	summed = binary.BigEndian.AppendUint16(summed, uint16(crc32.ChecksumIEEE(summed)))
	return name + string(idEncoding.AppendEncode(make([]byte, 0, 32), summed[len(name):]))
}

// Parse reads what String wrote. Its error is a *client.Error with the code bad_request.
func Parse(text string) (Handle, error) {
	name, encoded, _ := strings.CutLast(text, ".")
	key, number, _ := strings.CutLast(name, ".")
	// The errors are ignored, because the comparison below fails for whatever String would not have written.
	generation, _ := strconv.ParseUint(number, 10, 64)
	ids, _ := idEncoding.DecodeString(encoded)
	hasAllParts := isKeyOfHandle(key) && generation > 0 && len(ids) == 2*idBytes+sumBytes
	if hasAllParts && sealed(handleName(key, generation), ids[:2*idBytes]) == text {
		return Handle{Incarnation: "b-" + hex.EncodeToString(ids[:idBytes]), Loop: "l-" + hex.EncodeToString(ids[idBytes:2*idBytes]),
			Key: strings.ReplaceAll(key, "~", "/"), Generation: generation}, nil
	}
	return Handle{}, badRequest("lease", "this is not a lease handle, or it was not copied exactly",
		"copy it from the answer to your claim, or from the list of claims")
}

func isKeyOfHandle(key string) bool {
	for _, c := range []byte(key) {
		isLower := 'a' <= c && c <= 'z'
		isUpper := 'A' <= c && c <= 'Z'
		isDigit := '0' <= c && c <= '9'
		isAlphanumeric := isLower || isUpper || isDigit
		if !isAlphanumeric && strings.IndexByte("~_.-", c) < 0 {
			return false
		}
	}
	return key != "" && len(key) <= maxKeyBytes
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
