// Package steer changes work that was posted: it cancels, retries and edits items, and sets the rules of queues.
// All of it needs feature level 3.
//
// A command on items goes through its selection in bounded steps, so no entry of the log holds up other writes
// for long. The board takes them all by itself. In a dry run, under hooks and at level 3, the caller sends each one.
//
// Package board describes and checks these commands, and changes single items. Package state decides what a rule
// allows and when an item that comes after others is ready, because every commit has to follow those.
//
// The files:
//
//	step.go                          a selection, who may change its items, and the bounds of a step
//	cancel.go, retry.go, edit.go     the three commands on items
//	outdated.go                      the items that have used a result which a retry sends back
//	carryon.go                       the steps after the first, and their counts
//	rules.go                         setting a rule, and serving the claims that waited for it
//
// The client sends each step of a list of keys, which travels in parts of 1,024, and each step of 128 items under a hook
// that checks writes. Claims then wait up to 5 s for the next step. A dry run with dependents is a single step for each
// part, and can count an item in two parts. A dry run of an edit does not find a cycle that leads through several of the
// edited items.
package steer
