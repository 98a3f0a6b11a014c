// Package limits holds the bounds on size and time that the parts of a server share, and enforces them. A Gate bounds
// how many calls run at once, and Paces bounds the rate of each principal. No limit changes what a command does.
package limits
