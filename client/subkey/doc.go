// Package subkey derives the idempotency keys of a request that takes several commands from the caller's one key.
package subkey
