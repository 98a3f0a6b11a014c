// Package cluster has the commands that operate a running cluster from outside: status, nodes, tokens and certificates.
package cluster
