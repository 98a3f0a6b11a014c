// Package agents has the commands that a host gives to its agents: views, tools, shared files, waiting and MCP.
package agents
