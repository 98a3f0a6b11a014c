package state

import (
	"testing"
	"unsafe"

	boardpb "raftboard/fsm/pb"
)

// A large lease is held in memory as a whole message, once for each state in its history. The released levels have fixed what
// that costs of the memory budget, and Go's next size class (768 bytes) would take more memory than they count.
func TestALeaseFitsItsSizeClass(t *testing.T) {
	const sizeClass, allocationHeader = 704, 8
	if size := unsafe.Sizeof(boardpb.Lease{}); size+allocationHeader > sizeClass {
		t.Errorf("a Lease takes %d bytes; put the new field into a message that the lease points to, such as Retries", size)
	}
}
