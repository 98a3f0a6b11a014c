// Package trigger posts one item for each event that a trigger matches.
//
// It reads the events that a commit has staged, so no operation needs to know of triggers, and a refused command,
// which stages nothing, fires nothing. An item that its commit has no work budget or room for is stored as a firing, and
// Advance posts it later. The events of these posts fire nothing themselves.
//
// manage.go adds and removes triggers, cause.go describes an event, fire.go decides when its items are posted,
// item.go makes one, and existing.go goes through what was there before a trigger. stall.go posts the notices of
// stalls, which come from time and not from an event. schedule.go adds and pauses schedules, and schedule_due.go posts
// the items of the due times that the leader brings.
//
// One commit posts about 1,000 items. Claims and matching writes wait while later commits post the rest.
package trigger
