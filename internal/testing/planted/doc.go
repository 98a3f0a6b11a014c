// Package planted lets the fault tests plant bugs and failpoints in the product. The product's code
// asks Bug("M5") whether it should misbehave there on purpose. It calls Point where a test may kill
// or delay the process, and it treats an error from Error as one from the disk.
//
// The package has two builds. Without the build tag "faults", every function is a constant that the
// compiler folds, so a release binary holds no trace of it, which a test checks. With the tag, the
// first call reads these environment variables:
//
//	MUTANT=M5               the bugs that this process has, separated by commas
//	FAULT=POINT:WHEN:DO     what happens at points, separated by commas
//	FAULT_FILE=path         the same list in a file that is read again at most every 100 ms:
//	                        a changed text arms anew, with its hits counted from zero
//	FAULT_CLOCK=path        a file, read again as often, that says "wall=3s drift=0.02 strobe=1s"
//
// WHEN says at which hits of the point to act: 3 is the third, 3+ the third and each one after it,
// and %3 every third. DO is panic, sleep=200ms, eio, short or hit. A panic ends the process, and
// nothing can recover from it. eio, short and hit are for points that the product asks with Error.
// They return an I/O error, the error of a write that stops half way, and ErrHit for a point that
// is not about a disk. DO may also be wait=PIPE, which reads a named pipe to its end: a test's open
// of the pipe returns once the process is at the point, and its close lets the process go on.
//
// A clock file shifts the wall clock by wall, and also by strobe during every other 200 ms. drift
// changes the rate of the monotonic clock, which never jumps: 0.02 makes it 2 % faster.
//
// A test that runs its nodes in its own process calls Set and Reset instead. All nodes in a process
// share what is planted. This package imports no part of the product, and knows the bugs only by
// name. jepsen/planted/table describes them.
package planted
