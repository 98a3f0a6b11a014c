// Package tokenfile reads a token from a file, in the same way for the Go client and the command line.
package tokenfile
