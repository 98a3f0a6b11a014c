// Package erase has the command that removes records for good, and has the nodes scrub them from their disks.
package erase
