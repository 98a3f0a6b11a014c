// Package localcluster runs the nodes of a cluster as processes of this machine, for a program that
// starts them, breaks them and judges what held: the demo, and the examples of the client.
//
// Think of children on a lifeline. Each process reads its standard input and ends when that closes,
// so none outlives a parent that was killed. Each has a process group of its own, so that Ctrl-C
// reaches the parent alone, and it is ended by its own id and never by a name. A node keeps its data
// directory and its ports over restarts. One that ends by itself ends whatever waits for the cluster,
// with its last words.
//
// With Options.TLS everything is encrypted, with certificates that are made for the run.
//
// The nodes are the raftboard binary, and all that is known of them comes from asking the cluster.
package localcluster
