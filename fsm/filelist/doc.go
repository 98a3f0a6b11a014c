// Package filelist checks, compares and prices the list of files that is attached to a version.
// It looks only at the list. Package stored decides which files the store keeps.
package filelist
