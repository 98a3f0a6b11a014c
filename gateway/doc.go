// Package gateway serves a node's HTTP port. It checks where a request comes from, who sends it and
// how large it is, and then passes it to the JSON API (httpapi) or to the MCP server (mcp).
//
// The gateway is a client. It calls its node with the credential of each caller and has none of its
// own, so roles, key scopes, hooks and limits bind it as they bind gRPC.
package gateway
