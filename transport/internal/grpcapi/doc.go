// Package grpcapi serves the gRPC services Board, Attachments, Cluster, Enrollment and Peer. It authenticates a call, hands it to
// the part that does the work, and encodes the answer. Sessions and forwarding streams run most calls without a goroutine each
// (asynccalls.go). Only the Peer service accepts a command that brings its own actor.
package grpcapi
