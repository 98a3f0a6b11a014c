// Package userfile reads and writes the files and standard streams that a command line names, so that
// every command treats them alike.
//
// The name "-" is standard input or output. A document that a command interprets may have a byte order
// mark, while data that a command stores is read byte for byte. A new file appears only when it is
// complete and synced, and only Edit and Replace overwrite an existing one. Errors carry an exit code and a hint.
package userfile
