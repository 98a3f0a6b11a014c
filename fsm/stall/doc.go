// Package stall keeps the clock of a trigger on stalls.
//
// The clock runs while the trigger's pattern has work that could be due, and each completion starts it again. It is stored
// in the trigger, so every node knows whether a stall has had its notice. fsm/state feeds it with each commit, and
// fsm/trigger finds the cause and posts the notice.
package stall
