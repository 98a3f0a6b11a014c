// Package monitor reports how a node and its cluster are: the status with its warnings, the gRPC health service, and
// the probes, metrics and profiles of the admin port.
package monitor
