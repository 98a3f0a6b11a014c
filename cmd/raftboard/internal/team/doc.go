// Package team has the commands with which agents and people work side by side: they send messages and read their inbox,
// lock paths, and see who is there. Package workpath turns file names into the paths that the board locks.
//
// The board grants a lock to a loop, and all processes of a job share the job's loop. That lets a nested lock and a commit hook
// count the job's locks as their own, but it cannot keep two of those processes apart. So each "lock -- CMD" also holds a turn: a
// file that names its paths and the turns of the locks around it. Two turns of one loop exclude each other unless one is inside
// the other. The system ends a turn when its process dies, because the file counts only while it is locked.
// A lock without a command leaves a kept turn behind (lock_kept.go).
package team
