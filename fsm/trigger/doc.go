// Package trigger posts one item for each event that a trigger matches.
//
// It reads the events that a commit has staged, so no operation needs to know of triggers, and a refused command, which stages
// nothing, fires nothing. If a commit lacks the work budget or the room for an item, it stores the event as a record called a
// firing, and Advance posts the item later. The events of a trigger's own posts fire no triggers.
//
// manage.go adds and removes triggers, cause.go describes an event, fire.go decides when the event's items are posted, item.go
// makes an item, and existing.go goes through the records that are older than a trigger. stall.go posts notices about stalled
// queues, which come from time and not from an event. schedule.go adds and pauses schedules, and schedule_due.go posts a
// schedule's item when the leader says that it is due.
//
// One commit posts up to about 1,000 items. Claims, and writes that match a trigger, wait while later commits post the rest.
package trigger
