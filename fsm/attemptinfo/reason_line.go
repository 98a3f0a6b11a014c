package attemptinfo

import (
	"slices"
	"strings"

	"raftboard/fsm/leaseinfo"
)

// The reason that raftboard work gives is one line: a lead such as "the command ended with 1: ", and then the last lines of the
// command's standard error and standard output, with these marks between them.
const (
	betweenLines   = " | "
	BetweenStreams = " | stdout: "
	// If a line has a bar of its own, as in "str | None", this mark takes the place of betweenLines. It also follows the last
	// line, so that a reader can tell from any end of the stream that its bars are text.
	afterLine = " ¦"
)

// JoinReason makes one line of the lines of a stream, and leaves their text as it is.
func JoinReason(lines []string) string {
	if slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, betweenLines) }) {
		return strings.Join(lines, afterLine+" ") + afterLine
	}
	return strings.Join(lines, betweenLines)
}

// StreamSeparator returns what JoinReason has put between the lines of a stream.
func StreamSeparator(stream string) string {
	if strings.Contains(stream, afterLine) {
		return afterLine + " "
	}
	return betweenLines
}

// linesOf undoes JoinReason.
func linesOf(stream string) []string {
	return strings.Split(strings.TrimSuffix(stream, afterLine), StreamSeparator(stream))
}

// parkedAsFailed stands between "attempt 3" and the worker's reason, in the reason of a parked item.
const parkedAsFailed = " ended: failed: "

// ReasonLine returns the one line that stands for a reason: the error, without the stack and whatever was printed around it.
// It keeps a lead that says how the command ended.
func ReasonLine(reason string) string {
	reason, aboutInput := leaseinfo.CutReplacedInput(reason)
	lead, line := split(reason)
	return lead + line + aboutInput
}

// NamedError returns the line of a command's output that calls itself an error, an exception or a panic, or "" if none does.
// The output comes from JoinReason.
func NamedError(output string) string {
	if line, weight := weightiest(linesOf(output)); weight == namedError {
		return line
	}
	return ""
}

// split returns the lead of a reason, which may be empty, and the line of the rest that says what went wrong.
func split(reason string) (lead, line string) {
	lead, output := cutLead(reason)
	isJoined := lead != "" && !strings.Contains(output, "\n")
	// The board has parked the item. Its word "failed" must not give weight to the first line of the worker's reason.
	if attempt, rest, found := strings.Cut(output, parkedAsFailed); found && lead == "" && strings.HasPrefix(attempt, "attempt ") {
		lead, output = attempt+parkedAsFailed, rest
	}
	hasSeveralLines := strings.Contains(output, "\n") || isJoined && contains(output, betweenLines, afterLine)
	if !hasSeveralLines {
		return lead, strings.TrimSpace(output)
	}
	if !isJoined {
		line, _ = weightiest(strings.Split(output, "\n"))
		return lead, line
	}
	stderr, stdout, _ := strings.Cut(output, BetweenStreams)
	line, weight := weightiest(linesOf(stderr))
	// Programs report errors on standard error, so a line of standard output needs more weight than that stream has.
	if printed, itsWeight := weightiest(linesOf(stdout)); itsWeight > weight {
		return lead, printed
	}
	return lead, line
}

// cutLead cuts off the words of raftboard work, and any that the board has put in front of those.
func cutLead(reason string) (lead, output string) {
	first, _, _ := strings.Cut(reason, "\n")
	for _, words := range [...]string{"the command ended with", "exceeded its time limit of "} {
		if _, rest, found := strings.Cut(first, words); found {
			if _, rest, found = strings.Cut(rest, ": "); found {
				end := len(first) - len(rest)
				return reason[:end], reason[end:]
			}
		}
	}
	return "", reason
}

// weightiest returns the line that most likely says what went wrong. Of several with the same weight it takes the last, because
// a program may have survived the earlier ones, and because Java and Node.js print the root cause last.
func weightiest(lines []string) (best string, most weight) {
	var scale scale
	for i, line := range lines {
		next := ""
		if i+1 < len(lines) {
			next = strings.TrimSpace(lines[i+1])
		}
		text, weight := scale.weigh(line, next)
		if weight >= complaint && strings.HasSuffix(text, ":") && !isFrame(next) { // the message follows, as after Rust's "panicked at"
			text = strings.TrimSpace(text + " " + next)
		}
		if text != "" && weight >= most {
			best, most = text, weight
		}
	}
	return best, most
}
