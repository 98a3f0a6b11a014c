// Package release names builds by their version numbers. A tagged build has its tag, and any other build has the
// number of the next release with "-dev". The first two releases report only a commit, which Name turns into their number.
package release
