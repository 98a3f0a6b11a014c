// Package transfer moves attachments between this machine and a board, for the flags --attach and --download.
package transfer
