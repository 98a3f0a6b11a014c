// Package workerlimit chooses a worker's attempt limit, and keeps it from parking an item that the job releases.
//
// A worker gives its limit to the board with each claim, so that an item which kills the worker is parked. The board
// applies a claim's limit to a release too, but a worker's limit is for failures only. So the release says
// ignore_claim_limit.
package workerlimit
