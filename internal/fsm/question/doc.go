// Package question tells a person whether a job is going to use the answer to what it has asked.
package question
