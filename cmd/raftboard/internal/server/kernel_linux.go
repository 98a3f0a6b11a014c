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

// What a node asks of the kernel. Nothing depends on getting it.

const (
	timersLate  = 500 * time.Microsecond
	AskedToWait = "RAFTBOARD_TIMERS_LATE" // set for the program that asked already

	setTimerSlack, getTimerSlack = 29, 30 // of prctl
	populateWrite                = 23     // of madvise
)

// LateTimers lets the kernel be late by half a millisecond when it wakes a thread of a node, so that it
// wakes several at once. Go has a thread that looks every 20 µs, for as long as anything happens, whether
// a call of the kernel takes long; under load that thread and its like took from a tenth to a third of a
// node's processor time (raftboard bench --callers 1,64). A thread has the setting from the one that made
// it, and that one was there before main, so the program begins anew in the same process. Under systemd
// TimerSlackNSec= does it.
//
// It is for the first line of main. A signal that is handled already would be lost with the handler; and
// only the first thread keeps what a parent had the kernel promise for its own end.
func LateTimers() {
	node := slices.ContainsFunc(os.Args[1:], func(arg string) bool { return arg == "serve" || arg == "demo-node" })
	again := os.Getenv(AskedToWait) != ""
	_ = os.Unsetenv(AskedToWait)
	if !node || again || syscall.Gettid() != os.Getpid() {
		return
	}
	if slack, _, _ := syscall.RawSyscall(syscall.SYS_PRCTL, getTimerSlack, 0, 0); slack >= uintptr(timersLate) { // or an error
		return
	}
	self, err := os.Executable() // by its path, which ps takes the name from
	if err != nil {
		return
	}
	if _, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, setTimerSlack, uintptr(timersLate), 0); errno == 0 {
		_ = syscall.Exec(self, os.Args, append(os.Environ(), AskedToWait+"=1"))
	}
}

// heapAhead is how much of the heap is in large pages. It is addresses, and no memory yet.
const heapAhead = 1 << 30

// largePages asks the kernel for pages of 2 MiB where the heap of this process will grow. What a node
// applies is new memory most of the time, and the first touch of each 4 KiB is a fault, which in a
// virtual machine takes longer than the command. The runtime of Go knows no setting for it, so a piece
// of the heap is taken, advised and given back: the heap grows into it. It returns the piece's address, or 0.
func largePages() (heap uintptr) {
	trial, err := syscall.Mmap(-1, 0, 2*heapAhead, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil || syscall.Munmap(trial) != nil {
		return 0 // a small machine, or a limit: Go would end the process over it
	}
	// A Builder does not clear its memory. make clears all of it if its first page was used before, which takes seconds.
	var reserved strings.Builder
	reserved.Grow(heapAhead)
	reserved.WriteByte(0) // an empty string has no address
	ahead := unsafe.Slice(unsafe.StringData(reserved.String()), heapAhead)
	_ = syscall.Madvise(ahead, syscall.MADV_HUGEPAGE) // or the pages are small ones
	heap = uintptr(unsafe.Pointer(&ahead[0]))
	debug.FreeOSMemory()
	return heap
}

// prefault has the kernel provide the pages of that piece shortly before the heap reaches them, while starting is true.
// A replay runs on one core, and would wait for each page to be cleared. No byte of the heap changes.
func prefault(heap uintptr, starting func() bool) {
	const page, lead = 2 << 20, 32 << 20
	s := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/unused:bytes"}}
	for done := uint64(0); heap != 0 && done < heapAhead && starting(); time.Sleep(20 * time.Millisecond) {
		metrics.Read(s)
		used := s[0].Value.Uint64() + s[1].Value.Uint64()
		for ; done < min(used+min(used/4, lead), heapAhead); done += page {
			if _, _, errno := syscall.Syscall(syscall.SYS_MADVISE, heap+uintptr(done), page, populateWrite); errno != 0 {
				return // Linux before 5.14
			}
		}
	}
}
