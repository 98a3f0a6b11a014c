// Package filecache lets a worker download a file once, however many of its items have it. The cached files are open but
// have no names, so no job finds them, and they go with the process however it ends. Each job gets a copy of its own.
package filecache
