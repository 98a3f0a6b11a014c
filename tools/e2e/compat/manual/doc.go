// Package manual runs the programs of the newest release's manual on this tree. Run it with tools/compat.sh manual.
//
// Each page gets a new node and a directory with its code blocks, as files such as 1.sh, 2.sh and 1.py. A script in testdata with the
// page's name runs them, and gives a fragment what it leaves to the reader. Without a script, the shell blocks run in order. The
// output must have the lines of the page's text blocks.
//
// testdata/breaks.txt has the programs that are broken on purpose, each with its error and its upgrade step.
package manual
