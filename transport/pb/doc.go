// Package wirepb is the protocol between a client and a node. It is generated from the .proto files beside it, except for
// results.go, which tells from the answers about a queue which results a reader has got and which it lacks.
package wirepb
