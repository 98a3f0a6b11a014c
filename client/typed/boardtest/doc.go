// Package boardtest gives a test a board of its own in one line:
//
//	board := boardtest.New(t)
//
// The board is a real node inside the test's process, with the rules of a real cluster. It listens on free ports of the
// loopback interface, ignores your saved login, and stops when the test ends. So tests that use it can run in parallel.
//
// [Jobs] runs the test's workers until nothing more can happen, answers questions, and ends sleeps.
package boardtest
