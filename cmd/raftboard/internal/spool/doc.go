// Package spool keeps data that a command must read again and that may be too large for memory.
//
// Its Document writes JSON or YAML whose lists do not fit into memory, row by row. The bytes are those that a
// render.Printer gives for the whole document. Rows builds on it to print a listing in any form, and Sorted puts one in order.
package spool
