package server

import (
	"os"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strings"
	"syscall"
	"time"
	"unsafe"
)

// A node asks Linux for coarser timers and for huge pages. Both only save time, so it runs on if it gets
// neither.

const (
	timersLate  = 500 * time.Microsecond
	AskedToWait = "RAFTBOARD_TIMERS_LATE" // set for the process after LateTimers has executed it again

	setTimerSlack, getTimerSlack = 29, 30 // of prctl
	populateWrite                = 23     // of madvise
)

// LateTimers sets a node's timer slack to half a millisecond, so that the kernel can wake several threads at
// once. Go's monitor thread wakes every 20 µs while the program is active, to look for slow system calls.
// Under load, that thread and others like it took from a tenth to a third of a node's CPU time (raftboard
// bench --callers 1,64). A thread inherits the slack from its creator, and the monitor thread exists before
// main, so the program must execute itself again. Under systemd, TimerSlackNSec= has the same effect.
//
// Call it first in main, for two reasons. A signal that a handler has already caught would be lost in the
// exec. And only the first thread has the parent-death signal that the parent may have set.
func LateTimers() {
	isNode := slices.ContainsFunc(os.Args[1:], func(arg string) bool { return arg == "serve" || arg == "demo-node" })
	executedAgain := os.Getenv(AskedToWait) != ""
	_ = os.Unsetenv(AskedToWait)
	if !isNode || executedAgain || syscall.Gettid() != os.Getpid() { // only the first thread has the id of the process
		return
	}
	// Nothing is to be done if the slack is large enough already. A failed call returns the largest value, and so ends here too.
	if slack, _, _ := syscall.RawSyscall(syscall.SYS_PRCTL, getTimerSlack, 0, 0); slack >= uintptr(timersLate) {
		return
	}
	self, err := os.Executable() // the exec uses the real path, because ps takes the process's name from it
	if err != nil {
		return
	}
	if _, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, setTimerSlack, uintptr(timersLate), 0); errno == 0 {
		_ = syscall.Exec(self, os.Args, append(os.Environ(), AskedToWait+"=1"))
	}
}

// heapAhead is how much of the heap gets large pages. At first it takes only address space, and no memory.
const heapAhead = 1 << 30

// largePages asks the kernel for pages of 2 MiB where the heap of this process will grow. Applying a command
// mostly touches new memory, and the first touch of each 4 KiB is a page fault, which in a virtual machine
// takes longer than the command. Go's runtime has no setting for this. So largePages allocates a piece of the
// heap, marks it with madvise and frees it, and the heap later grows into it. It returns the piece's address,
// or 0.
func largePages() (heap uintptr) {
	// A trial mapping shows whether that much address space is available.
	trial, err := syscall.Mmap(-1, 0, 2*heapAhead, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil || syscall.Munmap(trial) != nil {
		return 0 // on a small machine or under a limit, Go would crash on the allocation below
	}
	// Allocate through a Builder, which does not clear its memory. The built-in make would clear the whole piece if the first
	// page was used before, and that takes seconds.
	var reserved strings.Builder
	reserved.Grow(heapAhead)
	reserved.WriteByte(0) // an empty string has no address
	ahead := unsafe.Slice(unsafe.StringData(reserved.String()), heapAhead)
	_ = syscall.Madvise(ahead, syscall.MADV_HUGEPAGE) // if it fails, the pages stay small
	heap = uintptr(unsafe.Pointer(&ahead[0]))
	debug.FreeOSMemory()
	return heap
}

// prefault makes the kernel provide the pages of the piece from largePages shortly before the heap reaches
// them, while starting is true. The replay of the Raft log runs on one core, and would otherwise wait for each
// page to be cleared. No byte of the heap changes.
func prefault(heap uintptr, starting func() bool) {
	const page = 2 << 20
	const mostAhead = 32 << 20 // prefault keeps ahead of the heap by a quarter of the heap's size, but at most by this
	s := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/unused:bytes"}}
	for done := uint64(0); heap != 0 && done < heapAhead && starting(); time.Sleep(20 * time.Millisecond) {
		metrics.Read(s)
		used := s[0].Value.Uint64() + s[1].Value.Uint64()
		wanted := min(used+min(used/4, mostAhead), heapAhead)
		for ; done < wanted; done += page {
			if _, _, errno := syscall.Syscall(syscall.SYS_MADVISE, heap+uintptr(done), page, populateWrite); errno != 0 {
				return // Linux before 5.14
			}
		}
	}
}
