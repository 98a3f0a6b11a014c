// Package mixed tests one secured cluster whose machines differ. Two nodes and a worker run on Linux on amd64,
// one node runs on arm64 under QEMU, and one worker runs on Windows under Wine.
// The step mixed of .ci/run builds the three binaries and runs the test, which has the build tag wine.
package mixed
