package boardpb

import (
	"crypto/sha256"
	"encoding/base32"
	"slices"
	"strings"
)

const (
	// GroupWord stands for a job's group in the patterns of a scope.
	GroupWord = "{group}"

	// FieldLease is the field of the refusal that a job's credential gets once its lease has ended.
	FieldLease = "lease"

	// jobTokenPrefix has the form of any token's beginning. No generated id of a credential has a zero in it.
	jobTokenPrefix = "rbt_job00000_"
)

func jobTokenEncoding() *base32.Encoding { return base32.StdEncoding.WithPadding(base32.NoPadding) }

// JobToken returns the token of a job. It names the job's board and item, so that a node finds its record without an index.
func JobToken(board, key, secret string) string {
	return jobTokenPrefix + jobTokenEncoding().EncodeToString([]byte(board+"/"+key)) + "-" + secret
}

// IsJobToken tells whether a token is that of a job.
func IsJobToken(token string) bool { return strings.HasPrefix(token, jobTokenPrefix) }

// ItemOfJobToken returns the board and the key that JobToken was given, or empty texts.
func ItemOfJobToken(token string) (board, key string) {
	encoded, _, _ := strings.Cut(strings.TrimPrefix(token, jobTokenPrefix), "-")
	item, err := jobTokenEncoding().DecodeString(encoded)
	if err != nil {
		return "", ""
	}
	board, key, _ = strings.Cut(string(item), "/")
	return board, key
}

// SumOfJobToken is what the board stores of a job's token.
func SumOfJobToken(token string) []byte {
	sum := sha256.Sum256([]byte(token))
	return sum[:]
}

// Keys returns the patterns that the credential reaches, the job's own group first. If the message only checks, they are those
// of all groups together. It returns nil if there is no group.
func (o *ScopeLease) Keys() []string {
	own := strings.Split(o.GetPattern(), "/")
	at := slices.Index(own, "*")
	if at < 0 {
		return nil
	}
	if !o.OnlyChecks {
		key := strings.Split(o.Key, "/")
		if at >= len(key) {
			return nil
		}
		own[at] = key[at]
	}
	keys := []string{strings.Join(own, "/")}
	for _, text := range o.Scope {
		if text = strings.ReplaceAll(text, GroupWord, own[at]); !slices.Contains(keys, text) {
			keys = append(keys, text)
		}
	}
	return keys
}
