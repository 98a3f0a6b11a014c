// Package logtail keeps the end of what a job printed, and turns it into plain text.
//
// The state machine calls Append, so a change to what it keeps needs a feature level.
package logtail
