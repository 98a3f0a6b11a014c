// Package compat tests this tree against one release: its data directories and backups, a rolling upgrade
// from it, and its command line and Go client. The packages below it test its logs, its HTTP and MCP interfaces and its stored fixtures.
//
// The tests need git history, so they are behind the build tag compat. For each release, tools/compat.sh unpacks
// its tree, applies testdata/overlay and testdata/edits to it, builds both binaries and runs the tests.
//
// If you correct a result that a released test asserts, add an edit with its reason under testdata/edits/COMMIT, for the
// newest release that asserts it. scripts.sed edits the command-line scripts of that release and earlier ones, go.sed
// their tests in cmd/raftboard, python.sed their Python tests and typescript.sed their TypeScript tests. recorder.sed
// connects the state machine's tests to the recorder, in that release and later ones.
//
// The released Python and TypeScript tests also run on the packages of this tree. python-library.sed and
// typescript-library.sed apply only to that run. Skip a test there only if it needs a private name that has changed.
package compat
