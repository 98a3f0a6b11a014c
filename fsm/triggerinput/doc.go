// Package triggerinput finds and removes what the input of a triggered item has copied from its cause.
// The state machine and the server's reads share it. Package fsm/trigger writes these inputs.
package triggerinput
