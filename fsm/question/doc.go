// Package question lists the open questions. It tells a person whether a job is going to use an answer, and which jobs wait for an item.
package question
