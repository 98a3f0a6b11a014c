// Package keynames makes and reads keys without asking the state machine. It names the items that are posted without a key,
// numbers and matches the keys of a long list, and tells a recipient's name from a key. It also derives the idempotency
// keys of a request that takes several commands from the caller's one key.
package keynames
