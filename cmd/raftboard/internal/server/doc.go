// Package server has the commands that run nodes (serve, dev, demo, bench) or open the data directory of a
// stopped one (recover, log).
package server
