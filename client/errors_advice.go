package client

import (
	"errors"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errors/hint"
)

// adviseOnRefusal adds advice to two refusals that a new program often meets: an undeclared namespace, and a misused version.
// The board's own hints do not say what to do about them. Only a strict client gets this advice.
func adviseOnRefusal(err error) {
	refused, ok := errors.AsType[*Error](err)
	if !ok {
		return
	}
	r := refused.Result
	misusesVersion := r.Code == boardpb.Code_CODE_BAD_REQUEST && r.Field == "if_version"
	switch {
	case r.Code == boardpb.Code_CODE_UNDECLARED_NAMESPACE && r.Key != "":
		head, _, _ := strings.Cut(r.Key, "/")
		r.HintWording = hint.New("{schema} shows the namespaces; an operator adds one with {board-settings $namespace}, "+
			"or with mode=append for Append; a queue takes {word $queue}, and keys below that name", r.Key+":mode=shared", head+"/**:mode=leased")
		r.Hint = hint.Shell(r.HintWording)
	case misusesVersion && r.Hint == "":
		r.Hint = "give the version that you read as IfVersion, without Overwrite, or use Mutate"
	}
}
