// Package land puts the files that a worker's commands change on a Git branch, so that done means merged.
//
// Git cannot check a lease. So the board stores the tip, which is the commit that the branch has to contain, and one
// transaction completes an item and moves that tip. Only this transaction decides whether work lands. Everything
// before it can be thrown away, and any worker can push the tip to the branch afterwards.
//
// attempt.go and line.go take an item from its claim to the branch. train.go lets several items be checked at once,
// turns.go orders those that conflict, and blame.go decides whose fault a failure is. follow.go keeps the branch at the
// tip, compare.go finds where board and branch disagree, and save.go and sweep.go look after work that did not land.
//
// Checks and hooks may run more than once. If a person pushes to the branch during a check, the worker repeats that check.
// After a later push, it checks the merge (latepush.go).
// The commit hooks run a second time if one of them has formatted files. The pre-push hook also runs when the worker starts.
package land
