// Package guess turns a refused command line into one that works. It translates the words and flags of other tools by the tables in
// words.go. It then asks package mend how to correct what the board would still refuse, such as a key outside every namespace. It never
// runs the line.
package guess
