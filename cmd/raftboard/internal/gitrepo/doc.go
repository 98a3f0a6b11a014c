// Package gitrepo runs git to learn what a commit will change and which files it ignores, and to keep a file out of commits.
package gitrepo
