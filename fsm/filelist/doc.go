// Package filelist checks, compares and prices the list of files that is attached to a version.
// It looks only at the list. Package stored decides which files the store keeps.
//
// name.go has the rules for the names of attachments. The state machine applies them to every write, so
// a change needs a feature level. Clients apply them before they send a file, and again before they make one.
package filelist
