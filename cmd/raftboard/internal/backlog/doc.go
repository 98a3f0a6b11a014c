// Package backlog has the commands that fill the work queue and collect its results: post, results, needs and purge.
// It also has append --from, which takes the same files as post.
// Package backlogfile reads their input files, and package work has the commands that claim the items.
package backlog
