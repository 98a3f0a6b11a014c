// Package release names builds by their version numbers. A tagged build has its tag, and any other build has the
// number of the next release with "-dev". The first four releases were built without a tag, so Name tells them by their commit.
package release
