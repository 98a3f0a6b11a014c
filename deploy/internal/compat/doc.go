// Package compat tests this tree against one release: its data directories and backups, a rolling upgrade
// from it, and its command line and Go client. The packages below it test its logs and its other faces.
//
// The tests need git history, so they are behind the build tag compat. For each release, tools/compat.sh unpacks
// its tree, applies testdata/overlay and testdata/edits to it, builds both binaries and runs the tests.
package compat
