// Package units reads and shows sizes, durations and rates, in the same way for settings, files and flags.
package units
