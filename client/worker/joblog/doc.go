// Package joblog takes the output, progress and counts of a worker's attempts to the board. A job only copies bytes
// into a bounded buffer. Masking and sending happen later, and only for the bytes that are still there.
//
// Two things are kept out of what the board is told: the worker's credentials, and the old states of progress bars, which
// would push useful lines out of a log or a reason. The other clients are tested with the same cases in testdata.
package joblog
