package job

import (
	"strings"

	"raftboard/internal/lazyregexp"
)

var (
	pythonFrame = lazyregexp.New(`^  File ".+", line \d+`)               // constant: the first line of a frame
	nodeFrame   = lazyregexp.New(`^    at .+(:\d+:\d+\)?|\))\s*\{?\s*$`) // constant: a frame
)

// shortenStackTraces splits output into lines, and leaves only the innermost frame of each stack trace of Python or Node.js.
// A whole trace would fill the reason of a failure, or push the error out of it. The attempt's log has all frames.
func shortenStackTraces(output string) (lines []string) {
	inPythonTrace, inNodeTrace := false, false
	for line := range strings.Lines(output) {
		isPythonFrame, isNodeFrame := pythonFrame.MatchString(line), nodeFrame.MatchString(line)
		switch {
		case strings.HasPrefix(line, "Traceback (most recent call last):"):
			continue
		case inPythonTrace && isPythonFrame: // Python prints the innermost frame last
			lines[len(lines)-1] = line
			continue
		case inPythonTrace && strings.HasPrefix(line, "    "): // the frame's source, and the marks below it
			continue
		case inNodeTrace && isNodeFrame: // Node.js prints the innermost frame first
			continue
		}
		lines = append(lines, line)
		inPythonTrace, inNodeTrace = isPythonFrame, isNodeFrame
	}
	return lines
}
