// Package compat tests this tree against the build of one release. The packages below it replay the releases' logs, open their
// stored data, and run the programs of the newest release's manual.
//
// The tests need git history, so they are behind the build tag compat. tools/compat.sh unpacks a release, builds both binaries and
// runs them. Those whose names begin with TestEachRelease run for every release, and the others only for the newest.
package compat
