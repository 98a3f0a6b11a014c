package invite

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"raftboard/internal/lazyregexp"
)

// Kind tells what an invitation string is for.
type Kind string

// The kinds of strings.
const (
	Join  Kind = "join"  // makes a machine a node
	Login Kind = "login" // lets a person or a worker in
)

func (k Kind) prefix() string { return "rb" + string(k) + "_" }

// source is the command that prints a string of this kind.
func (k Kind) source() string {
	if k == Join {
		return "`raftboard invite --node`"
	}
	return "`raftboard invite NAME`"
}

const (
	version       = 1
	checksumBytes = 4
	// MaxBytes bounds the length of an invitation string. A string for seven nodes with long names has under 3,000 bytes.
	MaxBytes = 16 << 10
)

// Invitation is the content of a join string or login string. Pin is the hash of the certificate of the cluster's authority.
type Invitation struct {
	Kind      Kind
	Cluster   string   // its name; may be empty
	Endpoints []string // gRPC addresses
	Pin       [sha256.Size]byte
	Token     string
}

// String leaves the token out, so that printing an Invitation cannot leak it.
func (i Invitation) String() string {
	return fmt.Sprintf("a %s string for %s", i.Kind, strings.Join(i.Endpoints, ", "))
}

// Encode returns the string. After its prefix comes base64url of the version, the pin, the text
// "TOKEN ENDPOINT,ENDPOINT CLUSTER" and a checksum.
func (i Invitation) Encode() string {
	body := append([]byte{version}, i.Pin[:]...)
	body = fmt.Appendf(body, "%s %s %s", i.Token, strings.Join(i.Endpoints, ","), i.Cluster)
	return i.Kind.prefix() + base64.RawURLEncoding.EncodeToString(append(body, checksum(i.Kind, body)...))
}

// checksum catches a string that was cut or mistyped. It is no protection against forgery.
func checksum(kind Kind, body []byte) []byte {
	sum := sha256.Sum256(append([]byte(kind.prefix()), body...))
	return sum[:checksumBytes]
}

// prefixes is a constant: the prefixes of both kinds.
var prefixes = lazyregexp.New(`rb(join|login)_`)

// clean removes what mail, chat and editors add to a pasted string, and the command that came with it.
func clean(text string) string {
	text = strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) {
			return -1
		}
		return r
	}, text)
	if at := prefixes.FindStringIndex(text); at != nil {
		text = text[at[0]:]
	}
	return strings.Trim(text, "\"'`“”‘’<>.")
}

// decode returns the body of a cleaned string, or nil unless the string is of this kind and its checksum fits.
func decode(text string, kind Kind) []byte {
	encoded, found := strings.CutPrefix(text, kind.prefix())
	raw, err := base64.RawURLEncoding.Strict().DecodeString(encoded)
	if !found || err != nil || len(raw) < 1+checksumBytes {
		return nil
	}
	body := raw[:len(raw)-checksumBytes]
	if !bytes.Equal(raw[len(body):], checksum(kind, body)) {
		return nil
	}
	return body
}

// Whole tells whether a text holds all of a string of either kind.
func Whole(text string) bool {
	text = clean(text)
	return decode(text, Join) != nil || decode(text, Login) != nil
}

// Parse reads a string of the wanted kind. Its errors say the next step, and never repeat the text.
func Parse(text string, want Kind) (Invitation, error) {
	if len(text) > MaxBytes {
		return Invitation{}, fmt.Errorf("this is no %s string: it has more than %d bytes; give only what %s printed", want, MaxBytes, want.source())
	}
	text = clean(text)
	if !strings.HasPrefix(text, want.prefix()) {
		return Invitation{}, wrongBeginning(text, want)
	}
	damaged := fmt.Errorf("the %s string is cut short or altered: copy all of it again, or get a new one with %s", want, want.source())
	body := decode(text, want)
	switch {
	case body == nil:
		return Invitation{}, damaged
	case body[0] != version:
		return Invitation{}, fmt.Errorf("a newer raftboard made this %s string: install the cluster's version here", want)
	case len(body) < 1+sha256.Size:
		return Invitation{}, damaged
	}
	words := strings.SplitN(string(body[1+sha256.Size:]), " ", 3)
	if len(words) != 3 || words[0] == "" || words[1] == "" {
		return Invitation{}, damaged
	}
	return Invitation{Kind: want, Pin: [sha256.Size]byte(body[1:]), Token: words[0], Endpoints: strings.Split(words[1], ","), Cluster: words[2]}, nil
}

func wrongBeginning(text string, want Kind) error {
	switch {
	case text == "":
		return fmt.Errorf("the %s string is empty: get one with %s", want, want.source())
	case strings.HasPrefix(text, Join.prefix()):
		return errors.New("this is a join string, which is for `raftboard serve --join`; `raftboard invite NAME` prints a login string")
	case strings.HasPrefix(text, Login.prefix()):
		return errors.New("this is a login string, which is for `raftboard login`; `raftboard invite --node` prints a join string")
	case strings.HasPrefix(text, "rbt_"):
		return fmt.Errorf("this is a token, not a %s string: get one with %s", want, want.source())
	}
	return fmt.Errorf("this is no %s string, or its beginning is cut off: give all that %s printed, from %s on", want, want.source(), want.prefix())
}

// nextPiece matches the continuation of a wrapped string after a space or a line break, which a message may have escaped. It takes
// at least 16 characters, so that an ordinary word does not match.
const nextPiece = `(?:(?:\s|\\[nrt])+[\w-]{16,})`

// secrets is a constant: it matches invitation strings and tokens, and captures their prefix. It also matches any run of base64
// that is too long for a name, because that may be an invitation string without its beginning.
var secrets = lazyregexp.New(`(rbjoin_|rblogin_|rbt_[a-z0-9]{8}_)(?:[\w-]*` + nextPiece + `+|[\w-]{8,})|[\w-]{100,}`)

// Redact hides the strings and tokens in a message.
func Redact(message string) string {
	return secrets.ReplaceAllStringFunc(message, func(found string) string {
		prefix := secrets.FindStringSubmatch(found)[1]
		if prefix == "" && !looksRandom(found) {
			return found
		}
		return prefix + "…"
	})
}

// looksRandom tells base64 apart from a long key or a digest, which a message should keep. In base64, capitals and small letters
// each make up at least a fifth of the text.
func looksRandom(text string) bool {
	makeUpAFifth := func(isOfClass func(rune) bool) bool {
		ofClass := strings.Map(func(r rune) rune {
			if isOfClass(r) {
				return r
			}
			return -1
		}, text)
		return len(ofClass) >= len(text)/5
	}
	return makeUpAFifth(unicode.IsUpper) && makeUpAFifth(unicode.IsLower)
}
