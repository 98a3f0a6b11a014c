// Package ui serves the dashboard: the files in static, embedded as they are. They hold no data of any
// board, so they need no credential. The page calls the HTTP API with its user's token, like any client.
//
// The node searches and counts, and sends only the rows on the screen. Now reads an index, but other searches scan their
// pattern, at most every three seconds and only after a change. A slow node is asked less often, and a hidden tab asks
// only for the questions. A preview shows a picture of up to 32 MiB, or the first 16 KiB of text.
package ui
