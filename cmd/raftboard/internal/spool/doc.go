// Package spool keeps data that a command must read again and that may be too large for memory.
package spool
