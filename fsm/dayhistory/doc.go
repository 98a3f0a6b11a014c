// Package dayhistory is the form in which a board remembers, minute by minute, what happened to its items in the last day.
// The history is replicated and outlives items and events, so every node draws the same plots.
//
// There is a series for each run, such as claims/monday/**, and for the items that are not nested, such as claims/*.
// Beyond MaxSeries, the items share one more series. A series has a row for each minute in which something happened.
package dayhistory
