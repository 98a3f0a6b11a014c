// Package errcode is the one table of error codes and outcomes. A row gives the exit code, the HTTP status, the gRPC
// code, and the names in the Go and Python clients. The tests check both clients against the table, and write the
// tables of docs/errors.md from it.
package errcode
