package transport

import (
	"context"
	"strings"
	"testing"

	"google.golang.org/grpc/metadata"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/auth"
)

var withoutAuth = &auth.Authenticator{Off: true}

func incoming(names ...string) context.Context {
	md := metadata.MD{}
	md.Append(AsHeader, names...)
	return metadata.NewIncomingContext(context.Background(), md)
}

func TestAStatedNameHoldsToTheGrammarAndToTheReservedNames(t *testing.T) {
	for _, good := range []string{"a", "worker-1", "x_y-z", "w" + strings.Repeat("9", 47), "swarm2", "role"} {
		actor, refused := withoutAuth.ResolveActor(incoming(good))
		if refused != nil || actor.Principal != good {
			t.Errorf("%q: got %v, %v", good, actor, refused)
		}
		if why := state.CheckName(good); why != "" {
			t.Errorf("%q: the state machine would not take it: %s", good, why)
		}
	}
	for _, bad := range []string{"", "A", "1a", "-a", "a b", "a/b", "a\u00e4", "a\x00", "w" + strings.Repeat("9", 48),
		"all", "swarm", "system", "anonymous", "operator", "role:worker", "role:"} {
		actor, refused := withoutAuth.ResolveActor(incoming(bad))
		if refused.GetCode() != boardpb.Code_CODE_BAD_REQUEST || refused.Hint == "" || actor != nil {
			t.Errorf("%q: got %v, %v", bad, actor, refused)
		}
	}
}

func TestACallWithoutANameOrWithTwoIsRefused(t *testing.T) {
	if _, r := withoutAuth.ResolveActor(incoming()); r.GetCode() != boardpb.Code_CODE_UNAUTHENTICATED {
		t.Errorf("without a name: %v", r)
	}
	if _, r := withoutAuth.ResolveActor(incoming("a", "b")); r.GetCode() != boardpb.Code_CODE_BAD_REQUEST {
		t.Errorf("with two: %v", r)
	}
}

// The backup role adds nothing to operator, and a leader of feature level 1 refuses a forwarded command that has it.
func TestAuthOffGrantsEveryRoleButBackup(t *testing.T) {
	actor, _ := withoutAuth.ResolveActor(incoming("a"))
	for number := range boardpb.Role_name {
		if role := boardpb.Role(number); role != boardpb.Role_ROLE_UNSPECIFIED && state.HasRole(actor, role) == (role == boardpb.Role_ROLE_BACKUP) {
			t.Errorf("%v is granted: %v", role, state.HasRole(actor, role))
		}
	}
}

// FuzzToken: a token is taken apart in one way, and no text of a stranger makes that panic.
func FuzzToken(f *testing.F) {
	f.Add("rbt_abcdefgh_SECRET")
	f.Add("rbt__")
	f.Fuzz(func(t *testing.T, token string) {
		if id, secret, ok := SplitToken(token); ok && "rbt_"+id+"_"+secret != token {
			t.Errorf("%+q is %+q and %+q", token, id, secret)
		}
	})
}
