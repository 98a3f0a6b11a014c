package attemptinfo

import (
	"slices"
	"strings"
	"unicode"
)

// This file judges how much one line of a failed program's output says about the failure. It uses no regular expressions,
// because one read may weigh the lines of 100,000 reasons.

type weight int

const (
	noise       weight = iota // a frame of a stack, a quoted line of source, or a footer such as "Node.js v26.1.0"
	narration                 // a warning, or what the program is doing: "cleaning up"
	statement                 // any other line
	childFailed               // an error which only says that another program has failed
	complaint                 // it has a word such as "cannot" or "refused"
	namedError                // it calls itself an error: "TypeError: …", "fatal: …", "panic: …"
)

// scale weighs the lines of one output, in their order.
type scale struct {
	inPythonTrace bool // a frame of Python has come, and the exception has not
	npmHasSpoken  bool // npm has given its message, after which it only gives advice
}

// weigh returns a line without its margins, and its weight. next is the line after it.
func (s *scale) weigh(line, next string) (string, weight) {
	// Python draws a border around a group of exceptions.
	text := strings.TrimLeft(strings.TrimSpace(line), "|+ ")
	lower := strings.ToLower(text)
	first, _, _ := strings.Cut(text, " ")
	label := labelOf(text)
	switch {
	case isFrame(text):
		s.inPythonTrace = strings.HasPrefix(text, `File "`)
		return text, noise
	case isMarker(next), !strings.ContainsFunc(text, unicode.IsLetter), isFooter(lower):
		return text, noise
	case hasPrefix(lower, "npm error", "npm err!"):
		return text, s.weighNpm(lower)
	case isException(text), s.inPythonTrace && isClassName(first):
		s.inPythonTrace = false
		return text, weighError(lower)
	// Node.js prints the members of an error below its stack.
	case strings.HasSuffix(text, ","), strings.HasSuffix(text, "{"):
		return text, noise
	case label == warningLabel, hasPrefix(lower, "warn", "npm warn"):
		return text, narration
	// The program has gone on, so this line counts only if nothing later says more.
	case announcesRetry(lower) && label == errorLabel:
		return text, statement
	case announcesRetry(lower):
		return text, narration
	case label == errorLabel, strings.Contains(lower, " panicked at "):
		return text, weighError(lower)
	case line[0] == ' ', line[0] == '\t', blamesChild(lower):
		return text, narration
	case complains(lower):
		return text, complaint
	case narrates(lower):
		return text, narration
	}
	return text, statement
}

func weighError(lower string) weight {
	if blamesChild(lower) {
		return childFailed
	}
	return namedError
}

// weighNpm weighs one of npm's lines, all of which begin with "npm error". The message comes after a few fields.
func (s *scale) weighNpm(lower string) weight {
	words := strings.Fields(lower)[2:]
	if len(words) < 2 || s.npmHasSpoken || isOneOf(words[0], "code", "errno", "syscall", "path") {
		return noise
	}
	s.npmHasSpoken = true
	return weighError(lower)
}

func isFrame(text string) bool {
	if place, found := strings.CutPrefix(text, "at "); found { // Node.js, Java and Rust, but not "at least 3 are needed"
		return strings.ContainsAny(place, "(:")
	}
	isOfGo := strings.HasPrefix(text, "goroutine ") || strings.Contains(text, ".go:") && strings.Contains(text, " +0x")
	return isOfGo || strings.HasPrefix(text, `File "`)
}

// isMarker is true for the carets that point into the line of source above them.
func isMarker(text string) bool {
	return strings.Contains(text, "^") && strings.Trim(text, "^~ ") == ""
}

// isFooter is true for the fixed lines that runtimes print around an error.
func isFooter(lower string) bool {
	return hasPrefix(lower, "node.js v", "(use `node ", "traceback (most", "during handling of", "the above exception", "stack backtrace:", "note: ", "... ")
}

func isException(text string) bool {
	for _, label := range [...]string{"Caused by: ", "[cause]: ", "Uncaught "} {
		text = strings.TrimPrefix(text, label)
	}
	first, _, _ := strings.Cut(text, " ")
	return namesError(strings.TrimSuffix(first, ":"))
}

func namesError(word string) bool {
	return strings.HasSuffix(word, "Error") || strings.HasSuffix(word, "Exception")
}

// isClassName is true for a word such as KeyboardInterrupt or "httpx.ReadTimeout:".
func isClassName(word string) bool {
	name := strings.TrimSuffix(word[strings.LastIndexByte(word, '.')+1:], ":")
	isCapitalized := name != "" && 'A' <= name[0] && name[0] <= 'Z'
	return isCapitalized && consistsOf(name, isAlphanumeric)
}

// labelsEnd is how many words into a line its label may stand: behind a date, a time and the program's name.
const labelsEnd = 5

type label int

const (
	noLabel      label = iota
	warningLabel       // "10:00:01 WARN …", "job.py:3: DeprecationWarning: …"
	errorLabel         // "fatal: …", "main.c:3:1: error: …", "error[E0308]: …", "10:00:01 ERROR …"
)

// labelOf returns what a line calls itself. The first label counts, because a message may quote another.
func labelOf(text string) label {
	position := 0
	for word := range strings.FieldsSeq(text) {
		word = strings.TrimLeft(strings.TrimPrefix(word, "level="), "[")
		name, isLabel := word, word == strings.ToUpper(word)
		if end := strings.IndexAny(word, ":[]"); end >= 0 {
			name, isLabel = word[:end], true
		}
		switch name = strings.ToLower(name); {
		case isLabel && isOneOf(name, "error", "fatal", "panic", "critical"):
			return errorLabel
		case name == "warn", isLabel && strings.HasSuffix(name, "warning"):
			return warningLabel
		}
		position++
		if position == labelsEnd {
			break
		}
	}
	return noLabel
}

// announcesRetry is true for "HTTP 503, retrying in 2 s", but not for "not retrying" or "gave up after retrying".
func announcesRetry(lower string) bool {
	before, _, found := strings.Cut(lower, "retrying")
	return found && !contains(before, "gave up", "giving up") &&
		!hasSuffix(before, "not ", "no longer ", "stopped ", "without ", "after ", "despite ", "while ")
}

// blamesChild is true for the lines with which make, npm, go run and the like pass on the failure of a program that they ran.
func blamesChild(lower string) bool {
	return hasPrefix(lower, "make: ***", "make[", "exit status ") ||
		contains(lower, "command failed", "non-zero exit status", "lifecycle script", "could not compile", "aborting due to")
}

func complains(lower string) bool {
	if contains(lower, " 0 errors", " 0 failed", "no errors") || hasPrefix(lower, "0 errors", "0 failed") {
		return false
	}
	return hasPrefix(lower, "curl: (", "http 4", "http 5") || contains(lower, "error", "fail", "cannot", "can't", "could not", "couldn't", "unable to",
		"denied", "refused", "no such", "not found", "no space", "invalid", "missing", "timed out", "exceeded", "too many", "unavailable",
		"unauthorized", "forbidden", "out of memory", "segmentation fault", "killed")
}

// narrates is true for a line that says what the program is doing or has done. Most begin with a verb in -ing.
func narrates(lower string) bool {
	words := strings.FieldsFunc(lower, func(r rune) bool { return !unicode.IsLetter(r) })
	isDoing := strings.HasSuffix(words[0], "ing") && !isOneOf(words[0], "nothing", "something", "string")
	return isDoing || isOneOf(words[0], "info", "debug", "done", "finished", "bye", "cleanup", "cleaned", "removed", "deleted", "closed", "shutdown")
}

func isOneOf(word string, words ...string) bool { return slices.Contains(words, word) }

func hasPrefix(text string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}

func hasSuffix(text string, suffixes ...string) bool {
	return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(text, suffix) })
}

func contains(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}
