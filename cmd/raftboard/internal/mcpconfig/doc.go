// Package mcpconfig writes the configuration that connects an agent's host to a board by MCP, and merges it
// into the text of the host's file. It never adds a token: the configuration only names the variable that holds one.
//
// A merge first works out the whole document that it wants, as plain maps. An editor for JSON or TOML then changes
// only the text that differs, so that comments and layout stay. The result counts only if it parses to that document.
package mcpconfig
