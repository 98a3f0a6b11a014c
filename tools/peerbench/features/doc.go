// Command features times each feature through each face that users call: the command line, Go, plain HTTP, Python, TypeScript and MCP.
// A script builds what it needs, and passes its flags on:
//
//	tools/features.sh --features attachments,messages --faces go,python --sizes large
//
// A row of the table is one task with a small or a large input, on a new board of one node. The package input makes the inputs from a
// seed. Each face does the task with its documented calls, in a process that lasts for the whole run, and its answer is checked.
// Children and triggered items are completed by this process, so those rows do not measure a face's worker.
//
// In each round every face gets one turn, and each round reverses their order. A cell shows the turn with the least wall time, so
// the first round serves as the warm-up. Its CPU time includes the commands or the bridge that a client has started.
//
// # Gaps
//
// The table ends with the cells that lose the most time, in one of two ways:
//
//   - A face takes at least twice as long as the fastest of its row.
//   - A large input takes at least twice as long as the small one would if it were repeated up to that size.
//
// A user chooses the command line knowing that a process must start. So for a gap, its time counts without that of as many
// commands that have nothing to do.
package main
