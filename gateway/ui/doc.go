// Package ui serves the dashboard: the files in static, embedded as they are. They hold no data of any
// board, so they need no credential. The page calls the HTTP API with its user's token, like any client.
//
// The node searches and counts, and sends only the rows on the screen. The screen called "Now" reads an index, and so do
// the lists of held, stalled and delayed items. Most other searches scan all keys of their pattern, so the page repeats
// them at most every three seconds and only after a change. It asks a slow node less often, and a hidden tab keeps only
// the questions of agents and jobs up to date. The preview of an attachment shows a picture of up to 32 MiB, or the first
// 16 KiB of text.
package ui
