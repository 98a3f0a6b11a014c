// Package httpport serves the HTTP gateway on a node. The gateway calls the node in process with the credential of its
// caller, so roles, hooks and limits bind it as they bind a gRPC client.
package httpport
