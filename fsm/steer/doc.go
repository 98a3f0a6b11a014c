// Package steer changes work that was posted: it cancels, retries and edits items, and sets the rules of queues.
// All of it needs feature level 3.
//
// A command on items goes through the selected items in bounded steps, so no entry of the log holds up other writes
// for long. Normally the board takes all steps by itself. The client has to send each step in a dry run, under a hook
// that checks writes, and while the cluster is still at feature level 3.
//
// Package board describes and checks these commands, and changes single items. Package state decides what a rule
// allows, and when an item that waits for others is ready, because every commit has to respect both.
//
// The files:
//
//	step.go                          a selection, who may change its items, and the bounds of a step
//	cancel.go, retry.go, edit.go     the three commands on items
//	tree.go                          the walk through a job's descendants
//	cancel_children.go               a cancel that takes those along
//	cancel_forgotten.go              the board's own cancel of the children that a job has forgotten
//	outdated.go                      the items that have used a result which a retry discards
//	shown.go                         the list of a dry run, and the etags with which a command takes only those items
//	carryon.go                       the steps after the first, and their counts
//	parts.go                         the wait for the next part of a long list of keys
//	rules.go                         setting a rule, and serving the claims that waited for it
//	budgets.go                       setting a rule's budgets, and the estimated costs of one job
//
// A long list of keys travels in parts of 1,024, and the client sends each part. Under a hook, a step has 128 items. In
// both cases, claims wait up to 5 s for the client to send the next part or step.
//
// Dry runs have three limits. With dependents, a dry run takes a single step for each part, and may count the same item in two
// parts. A dry run of an edit does not find a cycle that leads through several of the edited items. With children, a dry
// run counts a child that a job of another tree has posted since, but not the descendants of that child.
package steer
