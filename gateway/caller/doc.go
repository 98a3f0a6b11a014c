// Package caller tells the gateway's handlers who sent a request, and gives them a client that acts
// with that caller's credential.
package caller
