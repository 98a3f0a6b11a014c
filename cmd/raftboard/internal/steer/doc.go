// Package steer has the commands that change work after it was posted. The commands cancel, retry and edit act on
// items, and share how they select them and report (selection.go). The queue commands set and list the rules of patterns.
package steer
