package job

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"raftboard/client/worker/joblog"
	boardpb "raftboard/fsm/pb"
)

// The processes of a command write their counts, such as tokens or dollars, to a file beside its directories of inputs and outputs. The
// amounts add up there, and the worker reads the file to send the board the totals that it may lack. Appending puts all lines into one
// order without a lock. The Python client shares the file. Its lines have these forms:
//
//	KEY - attempt GENERATION   the worker follows this attempt
//	KEY - ended -              it no longer does
//	KEY NAME add AMOUNT        an addition
//	KEY NAME TOTAL false       a total
//	KEY NAME TOTAL true        the board has stored that total
//	KEY NAME warned -          the job was told that it should add instead
//	KEY - skipped -            a step was skipped
//	KEY - refused -            a count was refused
const countsFile = "counts"

// CountFile is the part of that file that concerns one attempt.
type CountFile struct {
	dir   StepDir
	lease *boardpb.LeaseRef
}

// CountFileOf returns the counts of one attempt. in is the command's $RAFTBOARD_IN.
func CountFileOf(in string, lease *boardpb.LeaseRef) CountFile {
	return CountFile{StepDirOf(in), lease}
}

// Counts is what the file says.
type Counts struct {
	Totals joblog.Tally
	// Followed says that the worker reads this very file. A container may have a directory that only looks like the worker's.
	Followed bool

	stored  map[string]bool
	warned  map[string]bool
	skipped bool
	refused bool
}

// Read returns empty counts that are not followed if it cannot read the file.
func (f CountFile) Read() *Counts {
	return replayCounts(f.dir.countLines()[f.lease.Key], f.lease.Generation)
}

// countLines returns the last three words of each line, by key.
func (d StepDir) countLines() map[string][][]string {
	text, _ := os.ReadFile(d.path(countsFile))
	lines := map[string][][]string{}
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) == 4 && strings.HasSuffix(line, "\n") { // the last one may be half written
			lines[words[0]] = append(lines[words[0]], words[1:])
		}
	}
	return lines
}

func replayCounts(lines [][]string, generation uint64) *Counts {
	c := &Counts{Totals: joblog.Tally{}, stored: map[string]bool{}, warned: map[string]bool{}}
	for _, words := range lines {
		switch name, event, detail := words[0], words[1], words[2]; event {
		case "attempt":
			if detail != strconv.FormatUint(generation, 10) { // the job has claimed its key anew
				return replayCounts(nil, generation)
			}
			c.Followed = true
		case "ended":
			c.Followed = false
		case "skipped":
			c.skipped = true
		case "refused":
			c.refused = true
		case "warned":
			c.warned[name] = true
		case "add":
			if amount, err := strconv.ParseFloat(detail, 64); err == nil {
				c.Totals.Add(name, amount)
			}
		default:
			if total, err := strconv.ParseFloat(event, 64); err == nil {
				c.noteTotal(name, total, strings.EqualFold(detail, "true"))
			}
		}
	}
	return c
}

// noteTotal replays a line with a total. If stored is false, the job has set that total. If it is true, the board has stored it, which
// matters only if the total has not changed since.
func (c *Counts) noteTotal(name string, total float64, stored bool) {
	if !stored {
		c.Totals.Set(name, total)
	}
	if !stored || total == c.Totals[name].GetValue() {
		c.stored[name] = stored
	}
}

// Unsent lists the totals that the board may lack. A total that is made of additions (Rising) is always listed, because sending it again
// does no harm.
func (c *Counts) Unsent() []*boardpb.Count {
	return slices.DeleteFunc(c.Totals.Counts(), func(total *boardpb.Count) bool { return !c.isUnsent(total) })
}

// Added lists the sums of additions.
func (c *Counts) Added() []*boardpb.Count {
	return slices.DeleteFunc(c.Totals.Counts(), func(total *boardpb.Count) bool { return !total.Rising })
}

func (c *Counts) isUnsent(total *boardpb.Count) bool { return total.Rising || !c.stored[total.Name] }

// NoteTotals records totals that the job has set or, if stored is true, that the board has stored them.
func (f CountFile) NoteTotals(totals []*boardpb.Count, stored bool) error {
	var lines []byte
	for _, c := range totals {
		lines = fmt.Appendln(lines, f.lease.Key, c.Name, c.Value, stored)
	}
	return f.dir.appendCounts(lines)
}

// NoteAmounts records additions.
func (f CountFile) NoteAmounts(amounts []*boardpb.Count) error {
	var lines []byte
	for _, c := range amounts {
		lines = fmt.Appendln(lines, f.lease.Key, c.Name, "add", c.Value)
	}
	return f.dir.appendCounts(lines)
}

// NoteSkippedStep records that a step was skipped. Later totals are then in doubt, because a running total would count
// that step again.
func (f CountFile) NoteSkippedStep() {
	_ = f.dir.appendCounts(fmt.Appendln(nil, f.lease.Key, "- skipped -")) // the job cannot write its counts to that file either
}

// NoteRefusal records that the job has reported a count that the board does not accept. The job has then spent something that no budget
// knows of, so the worker reports a failure of this attempt as a crash, which gets no extra tries.
func (f CountFile) NoteRefusal() {
	_ = f.dir.appendCounts(fmt.Appendln(nil, f.lease.Key, "- refused -")) // the job gets the refusal itself in any case
}

// AmidSteps tells whether a step of the job is running, or one was skipped. A total is then not that of the attempt.
func (f CountFile) AmidSteps() bool { return f.Read().skipped || f.dir.busy() }

// Doubt returns a warning if the job sets a total where it probably meant to add an amount, and otherwise "". It warns only once for
// each name.
func (f CountFile) Doubt(total *boardpb.Count) string {
	c := f.Read()
	doubt := c.Totals.Doubt(total.Name, total.Value, f.AmidSteps())
	if doubt == "" || c.warned[total.Name] {
		return ""
	}
	// If this write fails, the warning only comes again.
	_ = f.dir.appendCounts(fmt.Appendln(nil, f.lease.Key, total.Name, "warned -"))
	return doubt
}

func (d StepDir) appendCounts(lines []byte) error { return appendToFile(d.path(countsFile), lines) }

// appendToFile appends the lines in a single write, so that the lines of several processes do not mix.
func appendToFile(path string, lines []byte) error {
	file, err := openToAppend(path)
	if err != nil {
		return err
	}
	_, err = file.Write(lines)
	return errors.Join(err, file.Close())
}

func openToAppend(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
}
