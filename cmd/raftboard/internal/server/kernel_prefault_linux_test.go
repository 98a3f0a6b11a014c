package server

import (
	"runtime"
	"syscall"
	"testing"
	"testing/synctest"
	"unsafe"

	"golang.org/x/sys/unix"
)

func TestPrefaultProvidesOnlyTheNextPagesAndChangesNoByte(t *testing.T) {
	piece, err := syscall.Mmap(-1, 0, heapAhead, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Munmap(piece) }()
	provided := byte(1)
	if syscall.Madvise(piece[:1], unix.MADV_POPULATE_WRITE) != nil {
		provided = 0 // an old kernel
	}
	piece[0] = 7
	runtime.GC()
	defer runtime.KeepAlive(make([]byte, 40<<20))
	synctest.Test(t, func(*testing.T) {
		looks := 0
		prefault(uintptr(unsafe.Pointer(&piece[0])), func() bool { looks++; return looks < 100 })
	})
	for mib, want := range map[int]byte{48: provided, 256: 0} {
		var resident byte
		_, _, errno := syscall.Syscall(syscall.SYS_MINCORE, uintptr(unsafe.Pointer(&piece[mib<<20])), 1, uintptr(unsafe.Pointer(&resident)))
		if errno != 0 || resident&1 != want {
			t.Errorf("at %d MiB, resident is %d, want %d (%v)", mib, resident&1, want, errno)
		}
	}
	if piece[0] != 7 {
		t.Error("a page that was in use has changed")
	}
}
