// Package duetime writes the times of schedules, and names the causes that keep a schedule from posting. It reads no clock and
// no database of zones, so the state machine may use it.
package duetime
