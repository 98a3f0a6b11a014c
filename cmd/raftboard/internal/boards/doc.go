// Package boards has the commands about whole boards: their settings, prompts, members and statistics, and
// saving and restoring them.
package boards
