// Package faces compares a node of this tree with the releases over HTTP and MCP. It must offer the routes and tools
// of their stored fixtures, and answer the same calls as a released node does.
package faces
