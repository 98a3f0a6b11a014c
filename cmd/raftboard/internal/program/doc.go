// Package program starts the programs that users name: jobs, steps, checks, hooks, and the commands of lock, mutate
// and watch. Starter.Start is the only way to do so, so that arguments and text mean the same on every system.
package program
