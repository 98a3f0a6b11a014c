package client

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"slices"
	"strings"
	"time"

	boardpb "raftboard/fsm/pb"
)

// CreateCredential lets somebody in, with the principal, roles, boards and keys of c; its id and secret
// are made here. For ttl 0 it holds until it is revoked. Without a Certificate it answers the token, which
// exists nowhere else: the cluster keeps the SHA-256 of its secret. It takes the role operator.
// ErrForbidden, ErrExists and ErrBadRequest are its refusals.
func (c *Client) CreateCredential(ctx context.Context, cred *boardpb.Credential, ttl time.Duration) (id, token string, err error) {
	made := &boardpb.Credential{Id: strings.ToLower(rand.Text()[:8]), Principal: cred.Principal, Roles: cred.Roles,
		Boards: cred.Boards, Keys: cred.Keys, Certificate: cred.Certificate, AdmitsNodes: cred.AdmitsNodes}
	if cred.Certificate == "" {
		secret := rand.Text() + rand.Text() // 260 bits
		sum := sha256.Sum256([]byte(secret))
		made.SecretSum, token = sum[:], "rbt_"+made.Id+"_"+secret
	}
	if err = c.RestoreCredential(ctx, made, ttl); err != nil {
		return "", "", err
	}
	return made.Id, token, nil
}

// RestoreCredential stores a credential with its own ID and the hash of its secret, as a snapshot holds it, so that its
// token works in this cluster. The ttl, the role that it needs and its refusals are those of CreateCredential.
func (c *Client) RestoreCredential(ctx context.Context, cred *boardpb.Credential, ttl time.Duration) error {
	put := &boardpb.CredentialPut{Credential: cred, TtlMs: wholeMillis(ttl)}
	_, err := c.admin(ctx, &boardpb.Command{Op: &boardpb.Command_CredentialPut{CredentialPut: put}})
	return err
}

// RevokeCredential ends a credential. No node applies a command of it from then on, and its watches end.
// Its record stays, and tells who revoked it. ErrForbidden and ErrNotFound are its refusals.
func (c *Client) RevokeCredential(ctx context.Context, id string) error {
	_, err := c.admin(ctx, &boardpb.Command{Op: &boardpb.Command_CredentialRevoke{CredentialRevoke: &boardpb.CredentialRevoke{Id: id}}})
	return err
}

// Credentials lists all of them with who made and who revoked them, and board time, against which their
// ends are compared. It takes the role operator or backup, else ErrForbidden.
func (c *Client) Credentials(ctx context.Context) (all []*boardpb.Credential, tMs int64, err error) {
	you, err := c.Cluster().WhoAmI(ctx)
	if err != nil {
		return nil, 0, err
	}
	if !slices.Contains(you.GetRoles(), boardpb.Role_ROLE_OPERATOR) && !slices.Contains(you.GetRoles(), boardpb.Role_ROLE_BACKUP) {
		return nil, 0, &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: "operator",
			Message: "listing credentials takes the role backup or operator, and " + you.GetPrincipal() + " has neither", Hint: "ask someone who has one of them"}}
	}
	answer, err := c.Boards(ctx)
	if err != nil {
		return nil, 0, err
	}
	return answer.GetCluster().GetCredentials(), answer.GetCluster().GetTMs(), nil
}

// OwnCredential is the record of the credential that the nodes know this client by: what it reaches, and its
// end, which is compared with board time. It is nil for a node's certificate, and where none are checked.
func (c *Client) OwnCredential(ctx context.Context, you *boardpb.Actor) (own *boardpb.Credential, tMs int64, err error) {
	if job := you.GetJob(); job != nil { // it has no record of its own, and ends with a lease
		return &boardpb.Credential{Principal: you.Principal, Roles: you.Roles, Boards: []string{job.Board}, Keys: job.Keys}, 0, nil
	}
	if you.GetCredential() == "" {
		return nil, 0, nil
	}
	answer, err := c.Boards(ctx)
	if err != nil {
		return nil, 0, err
	}
	for _, cred := range answer.GetCluster().GetCredentials() {
		if cred.Id == you.Credential {
			own = cred
		}
	}
	return own, answer.GetCluster().GetTMs(), nil
}
