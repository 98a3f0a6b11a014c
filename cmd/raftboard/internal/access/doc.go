// Package access has the commands that let people, workers and nodes into a cluster. The command invite prints a login string or a
// join string. The command login saves a login string as a profile, and logout and profile manage the saved profiles.
package access
