// Package tracecontext checks the two headers of W3C Trace Context, which an item carries from its poster to its job.
package tracecontext

import (
	"strings"

	"raftboard/internal/lazyregexp"
)

const (
	// ParentExample and StateExample are well-formed values, for messages.
	ParentExample = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	StateExample  = "vendor=abc,other=123"

	// MaxStateBytes is how much of a tracestate the standard asks everybody to pass on.
	MaxStateBytes = 512
)

// constant: the grammar of both headers. Old logs depend on it, so a change needs a feature level.
var (
	parentForm = lazyregexp.New(`^00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$`)
	memberForm = lazyregexp.New(`^[a-z0-9][a-z0-9_*/@-]*=[\x20-\x2b\x2d-\x3c\x3e-\x7e]+$`)
)

// IsParent tells whether text is a traceparent of version 00.
func IsParent(text string) bool {
	if !parentForm.MatchString(text) {
		return false
	}
	traceID, spanID := text[3:35], text[36:52]
	return strings.Trim(traceID, "0") != "" && strings.Trim(spanID, "0") != ""
}

// IsState tells whether text is a tracestate as Normalize leaves it.
func IsState(text string) bool {
	if text == "" {
		return true
	}
	for member := range strings.SplitSeq(text, ",") {
		if !memberForm.MatchString(member) {
			return false
		}
	}
	return len(text) <= MaxStateBytes
}

// Normalize does what the standard asks of whoever passes a context on. It reads a later version of traceparent as version 00, and
// keeps as many whole members of a tracestate as fit. What is malformed stays malformed.
func Normalize(parent, state string) (string, string) {
	const size = len(ParentExample)
	hasFieldsOfFirstVersion := len(parent) == size || len(parent) > size && parent[size] == '-'
	if hasFieldsOfFirstVersion && isLaterVersion(parent[:2]) {
		parent = "00" + parent[2:size]
	}
	kept := ""
	for member := range strings.SplitSeq(state, ",") {
		if member = strings.Trim(member, " \t"); member == "" {
			continue
		}
		longer := strings.TrimPrefix(kept+","+member, ",")
		if len(longer) > MaxStateBytes {
			break
		}
		kept = longer
	}
	return parent, kept
}

func isLaterVersion(version string) bool {
	return strings.Trim(version, "0123456789abcdef") == "" && version != "00" && version != "ff"
}
