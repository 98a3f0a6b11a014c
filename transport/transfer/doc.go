// Package transfer tells a slow link from a dead one. A Meter counts the bytes of a connection, so that a call can
// outlast its timeout while they move, and WithTimeout makes contexts that do not count that time.
package transfer
