// Package rig starts the nodes and the clients of the benchmarks jobs and features, and reads their CPU clocks.
package rig
