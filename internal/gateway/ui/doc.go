// Package ui serves the dashboard: the files in static, embedded as they are. They hold no data of any
// board, so they need no credential. The page calls the HTTP API with its user's token, like any client.
package ui
