// Package logs replays what the state machine of a release recorded, and compares every decision and digest.
// A plain go test replays the short logs of each release's stored sample, and tools/compat.sh fixtures the long ones.
// tools/compat.sh logs builds the releases, and replays all that they record.
// The package imports nothing above fsm, so that it is quick enough to run after each change to a rule.
package logs
