// Package attemptinfo reads what workers report about an attempt. It needs no state, so clients use it too.
//
// counts.go picks the counts, such as tokens or cost, out of a report.
//
// The files log_*.go keep the end of what a job printed, and turn it into plain text. The state machine calls AppendLog,
// so a change to what it keeps needs a feature level.
//
// The files reason_*.go pick the line that stands for a failure on every interface, and reduce that line to a template by
// which failures are grouped. Only reads and workers use them. No rule of the state machine may, because a better choice
// of the line needs no feature level.
package attemptinfo
