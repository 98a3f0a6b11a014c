// Package units reads and shows sizes and durations, in the same way for settings, files and flags.
package units
