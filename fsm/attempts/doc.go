// Package attempts has the rules for what workers tell about their attempts.
//
// It stores reports, and decides when a worker must leave an item to others or back off. The board makes these
// decisions, and not each client, because only the board knows who else serves a queue and how they fare.
// client/outage_test.go has the scenarios that the policy is tuned against.
//
// The files use these words:
//   - A slot runs one job of a worker at a time. It talks to the board through a loop, which is a session.
//   - A streak is the record of the failures of a slot or a worker since its last success.
//   - A probe is an item that a slot or a worker gets while it backs off, to find out whether it works again.
//   - A ride-out is the time for which failing workers hold back last attempts, in the hope that an outage ends.
//   - A worker rests when a job has asked it to pause, and drains when it is shutting down.
//
// The board only delays items and chooses who gets them, and never adds an attempt:
//   - If a slot fails an item and succeeds right afterwards, the item is at fault, and its further failures make no slot back off.
//   - A slot or a worker that fails five different items in a row backs off, and leaves last attempts to healthier slots.
//   - A failed item waits for a worker that has not failed it, if possible on another host.
//   - If the jobs of one item keep pausing their workers, other items go first.
//
// So while some of a worker's jobs succeed, its failures are blamed on the items, even if one of its providers is down.
//
// streak.go keeps the records, crew.go judges workers by them, and choice.go picks the item of a claim.
//
// A worker sends at most one bounded report a second for all its slots, and a short job's log comes with its completion.
//
// A worker with retry_for_ms follows another rule: a failed item is tried again after pauses that
// double from 1 s to 5 minutes, and is parked once it has used its attempts and its pauses add up to that time.
// retry_for_item.go has that rule. retry_for_slot.go slows down a slot that keeps failing, and retry_for_fleet.go moves a
// retry to another slot. Those two decide only when and where an item runs, and none guesses whose fault a failure is.
package attempts
