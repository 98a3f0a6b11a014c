// Package nodesfile reads and writes the file through which a worker tells its running jobs where the cluster's nodes are now.
// The Python and TypeScript clients read it too.
package nodesfile
