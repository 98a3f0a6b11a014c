// Package manual describes the binary to its users: help pages, the reference, completion scripts and the version.
package manual
