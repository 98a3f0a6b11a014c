// Package agents has the commands for agents: views, tools, shared files, waiting and MCP.
// A host is the program that runs an agent, such as Claude Code or Codex.
package agents
