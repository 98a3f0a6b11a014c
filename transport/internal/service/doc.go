// Package service runs the commands, reads and exports of an authenticated actor, whichever port they came through.
//
// A command goes to the leader: this node, or another one that is one hop away. The service repeats a command that was
// not done while there is time. A read waits for a View of the consistency asked for, and package query answers it.
// Read receipts record who was shown what.
//
// An operator's hooks see a command before it goes anywhere, and an answer before it is sent. Their verdict travels
// with the command, so their refusal is a refusal like any other.
package service
