package leaseinfo

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"reflect"
)

// OwnCheckpoint stands for the step of a child's post if the job has its own way to skip that post in later runs.
const OwnCheckpoint = "*"

// PostStepPrefix begins the names of the steps with which clients record a job's posts.
const PostStepPrefix = "__post__/"

// MaxRepeatedChildren is the limit of one RepeatChildren.
const MaxRepeatedChildren = 256

// MaxUnreadWaits is how many waits of a job may be over although no run has come back to them. Waits that overlap may
// be read in any order, but a job whose names of waits vary would add one in each run, without end.
const MaxUnreadWaits = 32

// Adopted is Lease.ChildOf of an item that a job has taken over. It equals no ParentSum, so no job may redo the item.
const Adopted = 2

// ParentSum is Lease.ChildOf of an item that the job of this key has posted. It is odd.
// The key itself would take more memory, and might lie beyond the token of somebody who may read the child.
func ParentSum(key string) uint64 {
	sum := sha256.Sum256([]byte(key))
	return binary.BigEndian.Uint64(sum[:]) | 1
}

// EqualJSON ignores white space and the order of members.
func EqualJSON(a, b []byte) bool {
	var values [2]any
	for i, text := range [][]byte{a, b} {
		decoder := json.NewDecoder(bytes.NewReader(text))
		if decoder.UseNumber(); decoder.Decode(&values[i]) != nil {
			return false
		}
	}
	return reflect.DeepEqual(values[0], values[1])
}
