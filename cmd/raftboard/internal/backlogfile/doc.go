// Package backlogfile reads a file of rows and turns each row into a work item.
//
// Read decodes the bytes (text.go), chooses the format (format.go) and splits the text into rows:
// CSV and TSV (csv.go, header.go, table.go), JSON (json.go) or plain lines. It then gives each row
// a key from a template (template.go), a priority and prerequisites (read.go).
//
// The package does not talk to a board. An error names its line, and every guess that could change
// the items is reported in File.Notes.
package backlogfile
