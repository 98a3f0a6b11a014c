// Package raftlog filters what hashicorp/raft logs. The library reports every failed retry as an
// error, several times a second. This package logs one line when a member stops answering, a
// reminder once a minute, and one line when the member is back. Nothing is lost: every line that
// it holds back is logged at level debug.
package raftlog
