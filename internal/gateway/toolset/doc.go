// Package toolset holds the tools that a model calls, over MCP or HTTP: the thirteen of
// client.Tools, nine for views, work, messages and locks, and optional sets for phases, the
// transcript and other names of the file tools.
//
// A tool answers with text alone. What other agents wrote is always quoted between tags, and a
// refusal ends with the tool to call next. Agent.WithNews adds one line of news, such as lost
// leases and unread messages. No tool keeps state between calls, so any node can serve the next
// one. Only a bridge (the MCP server that runs beside one agent) gives its Agent a Listener, with
// read positions of its own.
package toolset
