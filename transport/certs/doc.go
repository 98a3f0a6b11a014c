// Package certs is TLS for both ends of every connection: whom this process believes, and how it
// shows who it is.
//
// The model is a passport that is renewed while its holder travels. Three PEM files hold a
// certificate, its key and the authorities (CA) to believe. Files reads them again every few
// seconds, and takes what they say only as a whole and only if it makes sense: the key fits, the
// certificate is valid now and comes from an authority of the bundle. Until then the old set stays
// in use, so files may be replaced one after the other and in any order. What was taken counts from
// the next handshake on; connections that stand go on.
//
// A certificate that names serverAuth is a node's. One that is good for clients only opens the
// client port and nothing else. So whoever issues certificates decides who may be a node.
//
//	port for clients   a certificate is optional, and checked if there is one     ClientPort
//	behind a proxy     the same, and TLS 1.2 is accepted besides 1.3              ProxiedPort
//	port for nodes     a node's certificate, or no word of ours                   NodePort
//	dialling           the other shows one for the name that was dialled          Dialling
//
// Server and Client are that for gRPC, with or without TLS. Each end looks at the first byte that
// arrives: where one speaks TLS and the other does not, both are told so (mismatch.go). Certificate
// and IsNode answer who a call comes from.
//
// Authority issues certificates for trials and tests. The package knows nothing of boards, Raft or
// logs, so that the client's users may depend on it.
package certs
