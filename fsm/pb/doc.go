// Package boardpb holds the messages that are replicated: commands, results and records. Most of it is generated.
// The status of an item is derived here, because the state machine and its clients must agree on it.
package boardpb
