package leaseinfo

import (
	"crypto/sha256"
	"encoding/binary"
)

// OwnCheckpoint stands for the step of a child's post if the job has its own way to skip that post in later runs.
const OwnCheckpoint = "*"

// MaxRepeatedChildren is the limit of one RepeatChildren.
const MaxRepeatedChildren = 256

// ParentSum is what Lease.ChildOf stores for a parent's key, and is never 0. The key itself would take more memory,
// and might lie beyond the token of somebody who may read the child.
func ParentSum(key string) uint64 {
	sum := sha256.Sum256([]byte(key))
	return binary.BigEndian.Uint64(sum[:]) | 1
}
