// Package secrets keeps a worker's credentials out of what it tells the board about its jobs.
package secrets
