// Package work has the commands of the work queue: they post items, claim and settle them, run programs under
// a lease, and collect the results. Package backlogfile reads their input files, and package job runs the programs.
package work
