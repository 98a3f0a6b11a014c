// Package meant says what a user may have meant by a word that raftboard lacks: one of ours with a slip in it, or a word of another
// tool. The command line and the HTTP gateway put its answers into their hints. It looks at single words, and rewrites no request.
package meant
