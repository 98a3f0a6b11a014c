// Package landnote is the note that "raftboard work --git" keeps on the board for each attempt. The state machine
// stores it as it is. Workers read it to go on with earlier work, and nodes to show what has landed.
package landnote
