// Package erase removes records for good, with every copy of their text in the state. It needs feature level 7.
//
// An erasure takes bounded steps, and each moves the cluster's scrub point. The nodes then remove the text from their disks.
// A step goes on from a cursor (cursor.go). The first ones check that each target matches, the next erase the single records, and
// the rest pass through the keys of the patterns until a pass finds nothing (keys.go).
// Package board describes and checks the command.
package erase
