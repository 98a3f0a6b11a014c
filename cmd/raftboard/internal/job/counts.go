package job

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// A command may end before the board has its counts, so it notes them for its worker in a file beside its directories.
// A line has the key, the name, the total, and whether the board has stored that. The Python client writes such lines too.
const countsFile, readCountsEvery = "counts", 5 * time.Second

// NoteCounts adds a report's counts to the file of the command whose $RAFTBOARD_IN is in.
func NoteCounts(in string, report *boardpb.AttemptReport, stored bool) error {
	if !madeByWorker(in) {
		return ErrNoDirs
	}
	var lines []byte
	for _, count := range report.Counts {
		lines = fmt.Appendln(lines, report.Key, count.Name, count.Value, stored)
	}
	return appendToFile(filepath.Join(in, "..", countsFile), lines)
}

// appendToFile writes once, so that the lines of several processes do not mix.
func appendToFile(path string, lines []byte) error {
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(lines)
	return errors.Join(err, file.Close())
}

// ForwardCounts hands the counts that the board may lack to a lease, which sends them until they are acknowledged.
// It reads the file for the last time in stop, which returns those counts.
func ForwardCounts(in string, lease *client.Lease) (stop func() map[string]float64) {
	stopping, stopped, taken := make(chan struct{}), make(chan struct{}), map[string]float64{}
	go func() {
		defer close(stopped)
		for last := false; !last; forwardCounts(in, lease, taken) {
			select {
			case <-stopping:
				last = true
			case <-time.After(readCountsEvery):
			}
		}
	}()
	return func() map[string]float64 { close(stopping); <-stopped; return taken }
}

// forwardCounts keeps following a name that it has taken once, or the lease would put an old total back.
func forwardCounts(in string, lease *client.Lease, taken map[string]float64) {
	text, _ := os.ReadFile(filepath.Join(in, "..", countsFile)) // most commands leave none
	totals, lacking := map[string]float64{}, map[string]bool{}
	for line := range strings.Lines(string(text)) {
		key, name, total, stored := "", "", 0.0, false
		if _, err := fmt.Sscan(line, &key, &name, &total, &stored); err == nil && key == lease.Key() && (!stored || total == totals[name]) {
			totals[name], lacking[name] = total, !stored
		}
	}
	for name, total := range totals {
		if old, follows := taken[name]; follows && old != total || !follows && lacking[name] {
			taken[name] = total
			_ = lease.Progress("", map[string]float64{name: total}) // the command has checked the count
		}
	}
}
