// Package land puts the files that a worker's commands change on a Git branch, so that done means merged.
//
// Git cannot check a lease. So the board holds the branch's tip, and one transaction completes an item and moves
// that tip. Only this step decides. Everything before it can be thrown away, and any worker can do what follows it.
//
// attempt.go and line.go take an item from its claim to the branch. train.go lets several be checked at once, turns.go orders
// those that conflict, and blame.go judges failures. follow.go keeps the branch at the tip, compare.go finds where the two
// disagree, and save.go and sweep.go look after the work that did not land.
//
// A person's push during a check repeats that check, up to twice. The commit hooks run a second time if one has formatted
// files. The pre-push hook also runs when the worker starts.
package land
