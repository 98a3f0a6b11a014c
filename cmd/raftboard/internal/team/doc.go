// Package team has the commands with which agents and people work side by side: they send messages and read their inbox,
// lock paths, and see who is there. Package workpath turns file names into the paths that the board locks.
package team
