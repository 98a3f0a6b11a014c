//go:build !race

package client_test

// raceEnabled shortens what only needs to be long once.
const raceEnabled = false
