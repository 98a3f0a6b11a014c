// Package faces has the clients of the benchmark of features that are written in Go: those for the Go package, for plain HTTP, for the
// command line and for MCP. The clients for Python and TypeScript are in ../clients, and follow the same [Order].
//
// A client answers each line of its input with one line of JSON. In a turn it gets three:
//
//  1. An [Order]. It connects to the order's board, and answers whether it has that task.
//  2. "run". It does the task, and answers with the [Children] that it has used for that.
//  3. "answer". It answers with what the task has read, which is a list of records or of texts, or null.
package faces
