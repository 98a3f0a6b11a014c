// Package question tells a person whether a job is going to use the answer to what it has asked, and which jobs wait for an item.
package question
