package platform

import (
	"os"
	"strconv"
	"strings"
)

// Processes lists the processes, as far as the system shows them.
func Processes() (all []Process) {
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) {
		return nil // the ids of another PID namespace would name the wrong processes
	}
	entries, _ := os.ReadDir("/proc") // the link above shows that it is there
	for _, entry := range entries {
		if id, err := strconv.Atoi(entry.Name()); err == nil {
			if p, found := FindProcess(id); found {
				all = append(all, p)
			}
		}
	}
	return all
}

// FindProcess describes one process.
func FindProcess(id int) (_ Process, found bool) {
	const state, parent, group, session, threads, began = 0, 1, 2, 3, 17, 19
	name, fields := statOf(strconv.Itoa(id))
	// The state Z describes only the first thread. The process has ended only if no other thread is left.
	if len(fields) <= began || fields[state] == "Z" && fields[threads] == "1" {
		return Process{}, false
	}
	number := func(field int) uint64 {
		n, _ := strconv.ParseUint(fields[field], 10, 64) // a process that is being removed has -1, and gets 0
		return n
	}
	return Process{ID: id, Parent: int(number(parent)), Group: int(number(group)), Session: int(number(session)), Began: number(began),
		Name: name, Suspended: fields[state] == "T"}, true
}

// statOf returns a process's name, which may contain anything, and the fields after it. A process that is gone has none.
func statOf(id string) (name string, fields []string) {
	stat, _ := os.ReadFile("/proc/" + id + "/stat")
	idAndName, rest, _ := strings.CutLast(string(stat), ")")
	_, name, _ = strings.Cut(idAndName, "(")
	return name, strings.Fields(rest)
}

func environmentOf(id int) []byte {
	entries, _ := os.ReadFile("/proc/" + strconv.Itoa(id) + "/environ")
	return entries
}
