// Package retryfor is the rule of `work --retry-for D`, from feature level 6 on:
//
// A failed item is tried again after pauses that double from 1 s to 5 minutes. It is parked once it has used its
// attempts and its pauses add up to D.
//
// item.go implements that rule. slot.go slows down a slot that keeps failing, and fleet.go moves a retry to another slot.
// A slot runs one job of a worker at a time. Those two files decide only when and where an item runs. Nothing here
// guesses whose fault a failure is.
package retryfor
