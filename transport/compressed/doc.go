// Package compressed writes and reads backups that are compressed with zstd. Such a file is an ordinary zstd stream of
// the plain backup, so the zstd program makes and unpacks them too. A reader goes by the content, never by the name.
package compressed
