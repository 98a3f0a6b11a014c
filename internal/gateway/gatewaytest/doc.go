// Package gatewaytest runs real nodes with their HTTP ports on virtual time and a network in memory,
// for the tests of the gateway's packages.
package gatewaytest
