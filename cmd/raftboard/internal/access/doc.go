// Package access has the commands that let people, workers and nodes into a cluster: invite prints a string, login turns
// one into a profile, and logout and profile look after those.
package access
