package transport

import "raftboard/transport/internal/auth"

const (
	// AsHeader is the metadata by which a caller states its name under --auth off, and by which an operator acts as somebody
	// else. With a value of the form NAME:ROLE,ROLE, the caller keeps only the listed roles.
	AsHeader = auth.AsHeader
	// UserHeader is the metadata with the default name of a caller under --auth off. It counts only without AsHeader.
	UserHeader = auth.UserHeader
	// ClientHeader is the metadata by which a client program names itself and its version.
	ClientHeader = auth.ClientHeader
	// TokenHeader is the metadata with "Bearer " and a token.
	TokenHeader = auth.TokenHeader
)

// SplitToken takes rbt_ID_SECRET apart.
func SplitToken(token string) (id, secret string, ok bool) { return auth.SplitToken(token) }
