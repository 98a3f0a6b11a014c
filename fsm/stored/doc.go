// Package stored decides what becomes of the bytes in the store of attachments.
//
// An upload ends as a file or is discarded. A file that no board has referred to for the grace period becomes a
// discarded upload again. Nodes delete only the bytes of discarded uploads, and nothing revives one, so no deletion
// can race with a write.
package stored
