// Package workerlimit has the limits that a worker keeps to, and decides what counts against an item's attempts.
//
// A worker gives its attempt limit to the board with each claim, so that an item which kills the worker is parked. The board
// applies a claim's limit to a release too, but a worker's limit is for failures only. So the release says
// ignore_claim_limit.
//
// The error of a job carries the kind of its failure, which matters where retry-for gives failed items extra tries:
// crashes and failed checks get none.
package workerlimit
