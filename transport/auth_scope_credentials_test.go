package transport_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

func TestAnOperatorOfOneBoardSeesOnlyTheCredentialsOfThatBoard(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := guardedCluster(t)
		for name, boards := range map[string][]string{"everywhere": nil, "here": {"default"}, "there": {"other"}, "both": {"default", "other"}} {
			cred := workerNamed(name)
			cred.Boards = boards
			g.token(cred, 0)
		}
		_, token := g.token(&boardpb.Credential{Principal: "local", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}, Boards: []string{"default"}}, 0)
		for c, want := range map[*client.Client][]string{
			g.client(client.Config{Token: token}): {"here", "local"},
			g.operator:                            {"both", "everywhere", "here", "local", "there"},
		} {
			all, _, err := c.Credentials(t.Context())
			var got []string
			for _, cred := range all {
				got = append(got, cred.Principal)
			}
			if slices.Sort(got); err != nil || !slices.Equal(got, want) {
				t.Errorf("the operator sees %v (%v), want %v", got, err, want)
			}
		}
	})
}
