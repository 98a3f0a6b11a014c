// Package transport runs one server: everything between a caller and the Raft member. Start assembles a Server from a
// Config, and Stop takes it down without losing a call.
//
// The parts lie under internal. Each imports only parts in the rows below its own:
//
//	grpcapi, httpport              the ports: they turn requests into calls, and answers into their own form
//	service, watch, monitor, peer  commands and reads; event streams; status and probes; the other nodes
//	enroll, backups                a node's own certificates, and how it joins; its scheduled backups
//	auth, query                    who a caller is; the answer to a read, from one View
//	member, wire                   this node's place in the cluster; connections and TLS
//	limits, anykey                 bounds and admission; the namespaces that dev --any-key declares
//	refusal                        refusals and their gRPC statuses
//
// The package promises: without a majority every call is answered within five seconds, and never with old state as if
// it were new (C10); an author is who the credential says (C11); every queue, buffer, page and stream has a bound;
// every goroutine ends with its stream, its call or the server. It must never know what an operation means: a new one
// passes through untouched.
package transport
