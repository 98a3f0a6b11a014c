// Package failkind marks the error of a job with what has failed it, so that its worker can tell the board.
// Under retry-for, the board gives crashes and failed checks no extra tries.
package failkind
