// Package gatewaytest runs real nodes with their HTTP ports on virtual time and a network in memory,
// for tests that need the gateway.
package gatewaytest
