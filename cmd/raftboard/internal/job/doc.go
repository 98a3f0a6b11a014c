// Package job runs a user's command for one item or a batch, on behalf of raftboard run and raftboard work.
//
// Each command leads a session, so that Ctrl-C on the terminal does not reach it. A stop ends everything that it
// has started, also outside its process group. A Runner also feeds it the item, and turns its output into a
// result or a reason, in bounded memory. A Guard is a small process that kills the commands when the worker
// itself is killed. A Hold has a command suspended while its lease is in doubt. As the first process of a container,
// the worker also reaps orphans. Dirs are the private directories of a command's files.
package job
