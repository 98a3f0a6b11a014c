// Package longlist writes a JSON or YAML document whose lists do not fit into memory, row by row. The bytes are those
// that a render.Printer gives for the whole document.
package longlist
