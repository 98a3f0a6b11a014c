// Package joblog takes the output, progress and counts of a worker's attempts to the board. A job only copies bytes
// into a bounded buffer. Masking and sending happen later, and only for the bytes that are still there.
package joblog
