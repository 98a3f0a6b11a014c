// Package compat tests this tree against the released commit: its logs, data directories and backups,
// a rolling upgrade from it, and its clients.
//
// The tests need git history, so they are behind the build tag compat. tools/compat.sh unpacks the
// released tree, adds the test files of testdata/overlay to it, builds both binaries and runs them.
package compat
