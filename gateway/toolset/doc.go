// Package toolset holds the tools that a model calls, over MCP or HTTP. Thirteen tools come from
// client.Tools, and nine more cover views, work, messages and locks. Optional sets add tools for phases and the
// transcript, and alternative names for the file tools. MCP adds bb_guide.
//
// A tool answers with text alone. What other agents wrote is always quoted between tags, and a
// refusal ends with the tool to call next. Agent.WithNews adds one line of news, such as lost
// leases and unread messages. No tool keeps state between calls, so any node can serve the next
// one. Only a bridge (the MCP server that runs beside one agent) gives its Agent a Listener, with
// its own record of the news and messages that the agent has read.
package toolset
