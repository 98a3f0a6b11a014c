// Package data has the commands that write, read and watch keys, and those that trace where a value came
// from and who has read it.
package data
