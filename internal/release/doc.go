// Package release names builds by their version numbers.
package release
