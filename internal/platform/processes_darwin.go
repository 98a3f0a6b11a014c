package platform

import "golang.org/x/sys/unix"

// Processes lists the processes, as far as the system shows them.
func Processes() (all []Process) {
	table, _ := unix.SysctlKinfoProcSlice("kern.proc.all") // a sandbox may forbid it
	for i := range table {
		if p, found := processOf(&table[i]); found {
			all = append(all, p)
		}
	}
	return all
}

// FindProcess describes one process.
func FindProcess(id int) (_ Process, found bool) {
	info, err := unix.SysctlKinfoProc("kern.proc.pid", id)
	if err != nil {
		return Process{}, false
	}
	return processOf(info)
}

func processOf(info *unix.KinfoProc) (_ Process, found bool) {
	const suspended, zombie = 4, 5
	id := int(info.Proc.P_pid)
	session, err := unix.Getsid(id)
	return Process{ID: id, Parent: int(info.Eproc.Ppid), Group: int(info.Eproc.Pgid), Session: session, Began: uint64(info.Proc.P_starttime.Nano()),
			Name: unix.ByteSliceToString(info.Proc.P_comm[:]), Suspended: info.Proc.P_stat == suspended},
		err == nil && id > 0 && info.Proc.P_stat != zombie
}

// environmentOf returns the process's arguments, followed by its environment variables, separated by NUL bytes.
func environmentOf(id int) []byte {
	entries, _ := unix.SysctlRaw("kern.procargs2", id)
	return entries
}
