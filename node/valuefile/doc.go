// Package valuefile keeps the state machine's large values in one scratch file.
//
// The file has no format and is synced only by a scrub, because nothing reads what an earlier process wrote. The place and the
// checksum of each value are in memory. Views are read without a lock and are never released, so only the garbage
// collector knows when a value has no reader left: its space is freed when its Ref has become unreachable.
// Its bytes stay in the file until they are overwritten, or until a Scrub.
package valuefile
