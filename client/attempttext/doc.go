// Package attempttext words what the board knows of attempts, for the command line and for models alike.
// Its results contain the text of jobs, so a caller escapes or quotes them.
package attempttext
