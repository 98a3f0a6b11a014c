// Package toolset holds the tools that a model calls, whichever face carries the call: the thirteen of
// client.Tools, nine for views, work, messages and locks, and optional sets for phases, the transcript and other names of the file tools.
//
// A tool answers with text alone. What other agents wrote stands only between fence tags, and a
// refusal ends with the tool to call next. Agent.WithNews adds the line of news. No tool keeps state between
// calls, so any node can serve the next one. Only a bridge gives its Agent a Listener, with read positions of its own.
package toolset
