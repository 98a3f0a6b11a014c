// Package hint keeps a hint as data, so that each interface can word it in its own way.
//
// A hint is a template and its arguments:
//
//	hint.New("choose another key, or look at the item: {why $key}", key)
//
// Braces name an action of the table in actions.go, followed by the words for its placeholders. A
// shell gets "raftboard why claims/a", to which the command line adds its global flags, and HTTP
// gets "GET /why/claims/a". A template is always a constant of the source. Whatever a user wrote
// goes in as an argument, which is escaped for its place and never read as a template.
//
// Templates are written for a POSIX shell, and the command line translates them on Windows. Other texts with shell
// syntax go through the methods of Local.
//
// A node sends the shell's text in Result.hint and the data beside it. The state machine imports this
// package, so it knows no clock, disk or network.
package hint
