// Package attachname holds the rules for the names of attachments. The state machine applies them to every write, so
// a change needs a feature level. Clients apply them before they send a file, and again before they make one.
package attachname
