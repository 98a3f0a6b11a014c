// Package profile keeps the logins of one user: for each, a cluster's addresses, its authorities and a token.
// It also reads token files, and chooses the name of a caller that has no login.
//
// The Python client reads the same files, so their layout is part of the interface (docs/login.md). Each file is replaced
// by a rename, because running workers read the token and the authorities again for every connection.
package profile
