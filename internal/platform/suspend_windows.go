package platform

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Suspend keeps the processes from running until Resume, and lists them with their ids and names. After an error, some may still run.
func (g *Group) Suspend() (members []Process, _ error) {
	// A process can start another between the listing and its suspension, so this goes on until it finds no new one.
	for before := -1; len(g.suspended) > before; {
		before = len(g.suspended)
		ids, err := g.processIDs()
		if err != nil {
			return members, err
		}
		for _, id := range ids {
			if slices.Contains(g.suspended, id) {
				continue
			}
			if err := signalID(id, SIGSTOP); err == nil {
				g.suspended = append(g.suspended, id)
				members = append(members, Process{ID: id, Name: programOf(id)})
			} else if errors.Is(err, os.ErrPermission) { // any other error means that it has ended
				return members, fmt.Errorf("its process %d is protected: %w", id, err)
			}
		}
	}
	return members, nil
}

// Resume undoes Suspend.
func (g *Group) Resume() {
	for _, id := range g.suspended {
		_ = signalID(id, SIGCONT) // it may have been killed meanwhile
	}
	g.suspended = nil
}

func (g *Group) processIDs() (ids []int, _ error) {
	list := new(struct { // JOBOBJECT_BASIC_PROCESS_ID_LIST
		_, listed uint32
		ids       [1 << 14]uintptr
	})
	query := windows.NewLazySystemDLL("kernel32.dll").NewProc("QueryInformationJobObject") // Call keeps the pointer valid
	if ok, _, err := query.Call(uintptr(g.job), windows.JobObjectBasicProcessIdList, uintptr(unsafe.Pointer(list)), unsafe.Sizeof(*list), 0); ok == 0 {
		return nil, fmt.Errorf("its processes cannot be listed: %w", err)
	}
	for _, id := range list.ids[:list.listed] {
		ids = append(ids, int(id))
	}
	return ids, nil
}

func signalID(id int, s os.Signal) error {
	process, err := windows.OpenProcess(windows.PROCESS_SUSPEND_RESUME, false, uint32(id))
	if err != nil {
		return err
	}
	defer func() { _ = windows.CloseHandle(process) }()
	return suspendOrResume(uintptr(process), s)
}

// programOf returns "" for a process that has ended.
func programOf(id int) string {
	process, err := windows.OpenProcess(windows.PROCESS_QUERY_LIMITED_INFORMATION, false, uint32(id))
	if err != nil {
		return ""
	}
	defer func() { _ = windows.CloseHandle(process) }()
	path := make([]uint16, windows.MAX_LONG_PATH)
	if windows.QueryFullProcessImageName(process, 0, &path[0], new(uint32(len(path)))) != nil {
		return ""
	}
	return filepath.Base(windows.UTF16ToString(path))
}
