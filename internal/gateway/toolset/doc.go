// Package toolset holds the tools that a model calls, whichever face carries the call: the twelve of
// client.Tools, four for views and claims, and optional sets for phases, the transcript and other names of the file tools.
//
// A tool answers with text alone. What other agents wrote stands only between fence tags, and a
// refusal ends with the tool to call next. No tool keeps state between calls, so any node can serve
// the next one.
package toolset
