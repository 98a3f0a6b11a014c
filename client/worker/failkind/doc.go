// Package failkind marks the error of a job with the kind of its failure, so that its worker can tell the board. The kind matters
// where retry-for gives failed items extra tries: crashes and failed checks get none.
package failkind
