// Package refusal builds the Results with which a node turns a call away, and maps them to gRPC statuses and back. A call that was
// "not done" is safe to repeat anywhere. A call whose outcome is "unknown" may be repeated only under the same identity: the same
// session and sequence number, or the same idempotency key.
package refusal
