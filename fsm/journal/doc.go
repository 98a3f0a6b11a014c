// Package journal tells a cache which records of a board have changed, including changes that make no event in the feed.
//
// A journal is a list of blocks that link only forwards, and its writer keeps only the last one. So the garbage collector
// frees whatever no reader has yet to read. A journal belongs to one node, and no decision depends on it.
package journal
