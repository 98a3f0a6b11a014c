// Package platform holds the system calls that differ between Linux, macOS and Windows. It imports
// nothing of raftboard, so every layer above the state machine may use it.
package platform
