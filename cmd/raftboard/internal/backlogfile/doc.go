// Package backlogfile reads a file of rows and turns each row into a work item. Package backlog also appends such items as findings.
//
// Read unpacks the bytes (unpack.go), decodes them (text.go) and chooses the format (format.go). A library parses each format:
// encoding/csv (csv.go), jsontext (json.go) and excelize (workbook.go). For a table, layout.go finds the delimiter and the header,
// and table.go makes the rows. Read then gives each row a key from a template (template.go), a priority and an assignee (read.go),
// and prerequisites (needs.go). ReadFolder (folder.go) makes a row of each text file instead.
//
// A cell arrives as it is, or the file is refused with the line, the cause and the flag that settles the doubt. The doubts are
// about the header (header.go), quotes (quoting.go), rows that may be no data (stray.go) and a workbook's cells (workbookdoubt.go).
//
// The input is read once, into a spool: a buffer that moves to disk when it grows large. The items go to another spool (file.go),
// so that only the keys take memory. The package does not talk to a board.
package backlogfile
