// Package backlogfile reads a file of rows and turns each row into a work item.
//
// Read unpacks the bytes (unpack.go), decodes them (text.go), chooses the format (format.go) and splits
// the text into rows: CSV and TSV (csv.go, header.go, table.go), JSON (json.go) or plain lines. A sheet of a
// workbook (workbook.go) is read as a table too. Read then gives each row a key from a template
// (template.go), a priority and an assignee (read.go), and prerequisites (needs.go).
// ReadFolder (folder.go) makes a row of each text file instead. Package backlog also appends such items as findings.
//
// The xlsx library gives the stored cells of a sheet. A survey of the sheet's XML (workbooksurvey.go) finds where they differ from
// what the author saw (workbooknotes.go). It also finds the merges, links and hidden cells, which workbooklayout.go applies.
//
// The input is read once, into a spool: a buffer that moves to disk when it grows large. The parsers see it through a window
// (window.go), and the items go to another spool (file.go), so that only the keys take memory.
//
// The package does not talk to a board. An error names its line, and every guess that could change
// the items is reported in File.Notes. Where a wrong guess would lose rows, the file is refused (ambiguous.go).
//
// UTF-16 and UTF-32 are known by their byte order mark, and UTF-16 also by its zero bytes. Other text that is not UTF-8 is
// read as Windows-1252, unless it also has valid multi-byte characters: then it is refused as damaged UTF-8. Empty
// rows, a repeated header and a Markdown table's rule are skipped. Spaces around cells stay in the value, unless the
// header has them too, and a line break inside a cell becomes LF. Python's NaN becomes null, and its infinities become
// strings.
package backlogfile
