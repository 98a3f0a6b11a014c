package boards

import (
	"context"
	"fmt"
	"slices"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/fsm"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
)

// MissingCredentials returns the valid credentials of a snapshot that a restore may add to the live cluster.
// It leaves out those that the cluster has a record of, so a revoked one stays revoked. It also leaves out
// join strings, which were made for another cluster and would hand out the key of this cluster's authority.
func MissingCredentials(saved, live *boardpb.ClusterRecord) []*boardpb.CredentialPut {
	known := map[string]bool{}
	for _, c := range live.GetCredentials() {
		known[c.Id] = true
	}
	return slices.DeleteFunc(cli.ValidCredentials(saved), func(put *boardpb.CredentialPut) bool {
		return known[put.Credential.Id] || put.Credential.AdmitsNodes ||
			board.CredentialOfCertificate(live, []string{put.Credential.Certificate}) != nil
	})
}

// credentialsToRestore returns what --with-credentials adds. Without the flag, it says what is left out.
func (a *app) credentialsToRestore(ctx context.Context, c *client.Client, saved *boardpb.ClusterRecord, wanted bool) ([]*boardpb.CredentialPut, error) {
	live, err := c.Boards(ctx)
	if err != nil {
		return nil, cli.Refused(err)
	}
	missing := MissingCredentials(saved, live.GetCluster())
	if !wanted {
		if len(missing) > 0 {
			a.console.Warn("warning: this cluster lacks %d of the snapshot's tokens and client certificates; add --with-credentials to restore them too", len(missing))
		}
		return nil, nil
	}
	for _, put := range missing {
		command := &boardpb.Command{Op: &boardpb.Command_CredentialPut{CredentialPut: put}}
		if r := fsm.CheckLevel(command, live.GetCluster().GetLevel()); r != nil {
			r.Message = fmt.Sprintf("the credential of %s: %s", put.Credential.Principal, r.Message)
			return nil, cli.RefusedByNode(r)
		}
	}
	return missing, nil
}

func (a *app) restoreCredentials(ctx context.Context, c *client.Client, credentials []*boardpb.CredentialPut) error {
	for _, put := range credentials {
		if err := c.RestoreCredential(ctx, put.Credential, time.Duration(put.TtlMs)*time.Millisecond); err != nil {
			return cli.Refused(err)
		}
		a.console.Warn("restored credential %s of %s", put.Credential.Id, put.Credential.Principal)
	}
	return nil
}
