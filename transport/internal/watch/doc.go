// Package watch streams the events of a board. A watch is a cursor over replicated events, so any node can serve or
// resume it. A reader that takes nothing is cut off, and told why and where to resume. The watches of one client that
// have caught up share a stream, which carries each event once.
package watch
