package bench

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftboard/internal/platform"
)

// usage is CPU time spent so far.
type usage struct{ nodes, self time.Duration }

func (l Load) usage() usage {
	u := usage{nodes: -1, self: platform.CPUTime()}
	if l.Nodes == nil {
		return u
	}
	var sum time.Duration
	for _, pid := range l.Nodes() {
		spent, err := CPUTime(pid)
		if err != nil {
			return u
		}
		sum += spent
	}
	u.nodes = sum
	return u
}

// Tick is the unit of CPU times in /proc: USER_HZ, which is 100 on every Linux that Go runs on.
const Tick = 10 * time.Millisecond

// CPUTime is what a process has spent on all its threads, to 10 ms. It is an error where there is no
// /proc, and once the process is gone.
func CPUTime(pid int) (time.Duration, error) {
	times, err := cpuTimes(pid)
	return times[0], err
}

// TreeTime is what this process has spent, and the named ones that live, each with its children that ended.
func TreeTime(living []int) (time.Duration, error) {
	times, err := cpuTimes(os.Getpid())
	sum := times[0] + times[1]
	for _, pid := range living {
		times, failed := cpuTimes(pid)
		sum, err = sum+times[0]+times[1], errors.Join(err, failed)
	}
	return sum, err
}

// cpuTimes are what a process has spent, and what its children had when it waited for their end.
func cpuTimes(pid int) (times [2]time.Duration, err error) {
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return times, err
	}
	_, rest, _ := bytes.Cut(line, []byte(") ")) // the name before may hold blanks
	fields := bytes.Fields(rest)
	if len(fields) < 15 {
		return times, errors.New("/proc has another format here")
	}
	for i, field := range fields[11:15] { // user and system time, own and of the children
		ticks, err := strconv.ParseInt(string(field), 10, 64)
		if err != nil {
			return times, err
		}
		times[i/2] += time.Duration(ticks) * Tick
	}
	return times, nil
}

func (s *Sample) failures() (n int64) {
	for _, one := range s.Errors {
		n += one
	}
	return n
}

// Kinds lists the kinds of Errors in a fixed order.
func (s *Sample) Kinds() []string { return slices.Sorted(maps.Keys(s.Errors)) }

// Reasons lists the errors by kind: "conflict 3, unavailable 1".
func (s *Sample) Reasons() string {
	var out []string
	for _, kind := range s.Kinds() {
		out = append(out, fmt.Sprintf("%s %d", kind, s.Errors[kind]))
	}
	return strings.Join(out, ", ")
}
