// Package schedule works out when schedules are due.
//
// The leader and reads call it. The state machine never does, because two nodes may have different rules for a time
// zone. It gets plain times from the log instead.
//
// parse.go reads an expression, times.go finds its times, planner.go makes the leader's commands, and status.go tells
// a reader how a schedule stands.
package schedule
