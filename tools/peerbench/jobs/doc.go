// Command jobs measures the CPU time of jobs as users run them, from Go, Python and TypeScript, beside BullMQ and an
// earlier release. A script installs and builds what it needs, and passes its flags on:
//
//	RELEASE=0.6.0 tools/jobs.sh --rounds 3 --clients typescript,bullmq
//
// A job has 8,000 bytes of prose as its input, and returns the first 4,000. With steps, it first stores five passages of
// 2,000 bytes, and puts its result together from those. BullMQ has no steps, so its job uses updateData.
//
// A side is one client process with its own servers. In each round, every side gets one turn, in which the client posts its
// items in bulk while its worker runs them. The time counts until the last result is stored, and then every result is checked.
// Each round reverses the order of the sides. The first round warms the processes up, and does not count.
//
// With an earlier release, a second table compares the time of a job on one slot. Both tables say whether a client meets its target.
//
// # The clients
//
// The programs in clients/ and goclient/ take the numbers of steps and slots as arguments. In each turn they get three
// lines, and answer each with one:
//
//  1. The items, as a JSON list of keys and values. The answer is "ready".
//  2. "run". The answer is "ran", once the last job has returned.
//  3. The pattern of those keys. The answer is a JSON object with the stored result of each key.
package main
