// Package planted lets the fault suite set the product's bugs and failpoints. It forwards to
// raftboard/internal/testing/planted, which describes them. Its tests check that each planted bug takes effect.
package planted
