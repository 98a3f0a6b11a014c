// Package guess turns a refused command line into one that works. It translates the words and flags of other tools
// by the tables in words.go, and then has package mend clear the obstacles on the board. It never runs the line.
package guess
