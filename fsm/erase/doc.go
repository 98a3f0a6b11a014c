// Package erase removes records for good, with every copy of their text in the state. It needs feature level 7.
//
// An erasure takes bounded steps, and each moves the cluster's scrub point. The nodes then remove the text from their disks.
// Package board describes and checks the command.
package erase
