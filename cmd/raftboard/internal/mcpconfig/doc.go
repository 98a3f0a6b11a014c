// Package mcpconfig writes the configuration that connects an agent's host to a board by MCP. It never
// sees a token: the configuration only names the variable that holds one.
package mcpconfig
