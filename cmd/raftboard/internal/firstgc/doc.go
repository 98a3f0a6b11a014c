// Package firstgc delays the first collection of garbage in the program that imports it, unless the user has set GOGC.
//
// Go collects first at a heap of 4 MB, and the libraries allocate more than that before main begins. That collection
// frees little, and takes a fifth of the CPU time of a short command. This package imports almost nothing, so that Go
// initialises it before those libraries.
package firstgc
