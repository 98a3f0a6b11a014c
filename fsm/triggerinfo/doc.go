// Package triggerinfo has the parts of triggers and schedules that need no state. fsm/state, fsm/trigger and the reads share them.
//
// input.go finds and removes what the input of a triggered item has copied from its cause.
//
// The files stall_*.go keep the clock of a trigger on stalls. It runs while the trigger's pattern has work that could be
// due, and each completion starts it again. It is stored in the trigger, so every node knows whether a stall has had its
// notice. fsm/state feeds it with each commit, and fsm/trigger finds the cause and posts the notice.
//
// The files due_*.go write the times of schedules, and name the causes that keep a schedule from posting. They read no
// clock and no database of zones, so the state machine may use them.
package triggerinfo
