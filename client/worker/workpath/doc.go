// Package workpath names a file in the same way in every checkout of a repository, so that agents on different machines
// lock the same path. It reads the file system and never runs git.
package workpath
