// Package blob keeps named objects in a directory or in an S3-compatible bucket. Both kinds use the same names and no
// metadata, so any tool that copies files can move a store. No call waits for ever on a store that hangs.
package blob
