// Package logs replays what the state machine of a release recorded, and compares every decision and digest.
// It imports nothing above fsm, so that tools/compat.sh logs is quick enough to run after each change to a rule.
package logs
