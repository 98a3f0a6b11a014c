// Package steer changes work that was posted: it cancels, retries and edits items, and sets the rules of queues.
// All of it belongs to feature level 3.
//
// A command on items takes one bounded step through its selection, and its caller sends the next. So no entry
// of the log holds up other writes for long, and an interrupted run leaves nothing half done.
//
// Package board describes and checks these commands, and changes single items. Package state decides what a rule
// allows and when an item that comes after others is ready, because every commit has to follow those.
//
// The files:
//
//	step.go                          a selection, who may change its items, and the bounds of a step
//	cancel.go, retry.go, edit.go     the three commands on items
//	rules.go                         setting a rule, and serving the claims that waited for it
package steer
