// Package job runs a user's command for one item or a batch, on behalf of raftboard run and raftboard work.
//
// Each command leads a process group, so that Ctrl-C on the terminal does not reach it and so that it
// can be stopped together with everything it started. A Runner also feeds it the item, and turns its
// output into a result or a reason, in bounded memory. A Guard is a small process that kills these
// groups when the worker itself is killed. As the first process of a container, the worker also reaps orphans.
package job
