package platform

import (
	"os"
	"os/exec"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

// OwnGroup makes a command lead a process group, which the console's Ctrl-C does not reach.
func OwnGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: windows.CREATE_NEW_PROCESS_GROUP}
}

// OwnSession is the same as OwnGroup here. The command must keep the console, because Terminate sends Ctrl-Break through it.
func OwnSession() *syscall.SysProcAttr { return OwnGroup() }

// InForeground is always true, because a console has no background jobs.
func InForeground(*os.File) bool { return true }

// Group is a running command and everything that it starts. They share a job object, which Windows
// ends when its handle is closed, and so also when this process dies.
type Group struct {
	Cmd    *exec.Cmd
	job    windows.Handle
	closed atomic.Bool

	suspended []int // the ids of the processes that Resume has to wake
}

// StartGroup starts a command with OwnGroup or OwnSession.
func StartGroup(cmd *exec.Cmd, attr *syscall.SysProcAttr) (*Group, error) {
	job, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return nil, err
	}
	g := &Group{Cmd: cmd, job: job}
	attr.CreationFlags |= windows.CREATE_SUSPENDED // it must start no child before it is in the job
	cmd.SysProcAttr = attr
	if err = cmd.Start(); err == nil {
		if err = g.joinAndResume(); err == nil {
			return g, nil
		}
		_, _ = cmd.Process.Kill(), cmd.Wait()
	}
	g.Kill()
	return nil, err
}

func (g *Group) joinAndResume() error {
	var limits windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION
	limits.BasicLimitInformation.LimitFlags = windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE
	setLimits := windows.NewLazySystemDLL("kernel32.dll").NewProc("SetInformationJobObject") // Call keeps the pointer valid
	if ok, _, err := setLimits.Call(uintptr(g.job), windows.JobObjectExtendedLimitInformation,
		uintptr(unsafe.Pointer(&limits)), unsafe.Sizeof(limits)); ok == 0 {
		return err
	}
	const access = windows.PROCESS_SET_QUOTA | windows.PROCESS_TERMINATE | windows.PROCESS_SUSPEND_RESUME
	process, err := windows.OpenProcess(access, false, uint32(g.Cmd.Process.Pid))
	if err != nil {
		return err
	}
	defer func() { _ = windows.CloseHandle(process) }()
	if err := windows.AssignProcessToJobObject(g.job, process); err != nil {
		return err
	}
	if status, _, _ := windows.NewLazySystemDLL("ntdll.dll").NewProc("NtResumeProcess").Call(uintptr(process)); status != 0 {
		return windows.NTStatus(status)
	}
	return nil
}

// Terminate asks the processes to end with Ctrl-Break. Without a console it can only kill them.
func (g *Group) Terminate() {
	if windows.GenerateConsoleCtrlEvent(windows.CTRL_BREAK_EVENT, uint32(g.Cmd.Process.Pid)) != nil {
		g.Kill()
	}
}

// Empty tells that every process has ended, or that the job was killed.
func (g *Group) Empty() bool {
	var accounting struct { // JOBOBJECT_BASIC_ACCOUNTING_INFORMATION
		_               [4]int64
		_, _, active, _ uint32
	}
	if g.closed.Load() {
		return true
	}
	query := windows.NewLazySystemDLL("kernel32.dll").NewProc("QueryInformationJobObject") // Call keeps the pointer valid
	ok, _, _ := query.Call(uintptr(g.job), windows.JobObjectBasicAccountingInformation,
		uintptr(unsafe.Pointer(&accounting)), unsafe.Sizeof(accounting), 0)
	return ok == 0 || accounting.active == 0
}

// Kill ends the processes that are left.
func (g *Group) Kill() {
	if !g.closed.Swap(true) {
		_, _ = windows.TerminateJobObject(g.job, 1), windows.CloseHandle(g.job)
	}
}

// KillOrphanedGroup has nothing to do, because a job ends with the process that made it.
func KillOrphanedGroup(int) {}

// CPUTime returns what this process has spent, or 0 if the system does not say.
func CPUTime() (spent time.Duration) {
	var created, ended, kernel, user windows.Filetime
	_ = windows.GetProcessTimes(windows.CurrentProcess(), &created, &ended, &kernel, &user)
	for _, t := range []windows.Filetime{kernel, user} {
		spent += time.Duration(int64(t.HighDateTime)<<32|int64(t.LowDateTime)) * 100 // a Filetime counts in units of 100 ns
	}
	return spent
}

// CopyInBackground has nothing to do, because the writers of a pipe end with their Group.
func CopyInBackground(_, _ *os.File) error { return nil }
