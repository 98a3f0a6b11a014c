// Package inprocess declares how the HTTP gateway calls the node that it runs in. Package transport
// implements these interfaces and package client uses them, so neither has to import the other.
//
// Every call carries the credential of the gateway's caller and passes the same checks as a gRPC call.
package inprocess
