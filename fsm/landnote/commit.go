package landnote

import "raftboard/internal/lazyregexp"

var commitForm = lazyregexp.New(`^([0-9a-f]{40}|[0-9a-f]{64})$`) // constant: SHA-1 or SHA-256

// IsCommit reports whether text has the form of a commit's full name, which is safe on a command line.
func IsCommit(text string) bool { return commitForm.MatchString(text) }
