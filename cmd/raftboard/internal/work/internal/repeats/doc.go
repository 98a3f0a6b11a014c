// Package repeats lets a worker show a failure once, with a count, when many attempts fail in the same way.
//
// Its memory is bounded. Whatever it has no room to remember is shown again, so a bound never hides anything.
package repeats
