// Package hosts tests raftboard in real agent hosts: Claude Code, Codex, Gemini CLI and opencode.
//
// No real model takes part. A server on loopback speaks the hosts' four model APIs, and each conversation follows a
// script, which is a Go function that calls tools and reads their answers. Hosts exit with 0 whatever the tools
// answer, so the tests check the board.
//
// The tests are behind the build tag hosts. Run them with tools/hosts.sh, which installs the hosts and makes a network
// namespace with nothing but loopback. They refuse to start anywhere else.
package hosts
