// Package auth turns the credential of a call into an actor. ResolveActor is the only place that decides who a caller
// is. The package also bounds the calls whose credential this node does not know.
package auth
