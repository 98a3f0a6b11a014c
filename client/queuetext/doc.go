// Package queuetext words what the board knows of attempts, and what triggers will still post, for people and for models.
//
// The words about attempts contain the text of jobs, so a caller escapes or quotes them. A sentence about triggers lacks
// its full stop, and is "" if there is nothing to say. The caller adds the next step.
package queuetext
