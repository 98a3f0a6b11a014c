package client

import (
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
)

// advice is the hint that the error's text shows. For two refusals that a new program often meets, an undeclared namespace and a
// misused version, the board's own hint does not say what to do in Go. The Result keeps the board's words, because the command line
// and the gateway pass it on to callers in other languages.
func (e *Error) advice() string {
	r := e.Result
	misusesVersion := r.Code == boardpb.Code_CODE_BAD_REQUEST && r.Field == "if_version"
	switch {
	case e.boardsHint == nil || r.Hint != *e.boardsHint: // this is no answer to a write, or a caller has given it a better hint
	case r.Code == boardpb.Code_CODE_UNDECLARED_NAMESPACE && r.Key != "":
		head, _, _ := strings.Cut(r.Key, "/")
		return hint.Shell(hint.New("{schema} shows the namespaces; an operator adds one with {board-settings $namespace}, "+
			"or with mode=append for Append; a queue takes {word $queue}, and keys below that name", r.Key+":mode=shared", head+"/**:mode=leased"))
	case misusesVersion && r.Hint == "":
		return "give the version that you read as IfVersion, without Overwrite, or use Mutate"
	}
	return r.Hint
}
