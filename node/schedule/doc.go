// Package schedule works out when schedules are due.
//
// The leader and reads call it. The state machine never does, because two releases may have different rules for a time
// zone. It gets plain times from the log instead.
//
// parse.go reads an expression, zones.go has the time zones, times.go finds the due times, planner.go makes the leader's
// commands, and status.go tells a reader how a schedule stands.
package schedule
