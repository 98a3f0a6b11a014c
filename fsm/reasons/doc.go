// Package reasons reads the texts with which attempts fail. It picks the line that stands for a failure on every interface, and
// reduces that line to a template by which failures are grouped.
//
// Only reads and workers use it. No rule of the state machine may, because a better choice of the line needs no feature level.
package reasons
