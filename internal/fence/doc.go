// Package fence escapes what an agent wrote, so that it cannot close the tags between which another
// agent sees it, steer a terminal or hide text. It is pure, because the state machine's views use it too.
package fence
