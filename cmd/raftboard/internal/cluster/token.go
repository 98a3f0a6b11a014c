package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
)

// tokenCommand manages the credentials that a cluster with authentication accepts.
func (a *app) tokenCommand() *cobra.Command {
	return cli.Noun(cli.Verb{Use: "token", Short: "Create and revoke the credentials of callers",
		Example: `raftboard token create worker-1 --role worker
raftboard token list`},
		a.tokenCreateCommand(), a.tokenListCommand(), a.tokenRevokeCommand(), a.tokenWhoCommand())
}

func (a *app) tokenCreateCommand() *cobra.Command {
	var scope cli.ScopeFlags
	var certificate string
	c := cli.Leaf(cli.Verb{Use: "create NAME", Short: "Create a token, or admit a client certificate (operators only)",
		Long: `The token is shown only once. Its holder acts under NAME. To create the first token, call with a
node's --data-dir, or with its certificate (--cert and --key). "raftboard invite" is the shorter way: it
puts the token into one string with the nodes' addresses and authority.`,
		Example: `raftboard token create worker-7 --boards default --keys 'claims/**' --ttl 24h`,
		Args:    cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			cred, err := scope.Credential(args[0])
			if err != nil {
				return err
			}
			cred.Certificate = certificate
			return a.createToken(ctx, cred, scope.TTL)
		}})
	scope.Declare(c.Flags(), "never")
	c.Flags().StringVar(&certificate, "certificate", "", "admit client certificates with this URI or DNS name, instead of making a token")
	return c
}

func (a *app) createToken(ctx context.Context, cred *boardpb.Credential, ttl time.Duration) error {
	c, err := a.remote.Connect(ctx)
	if err != nil {
		return err
	}
	id, token, err := c.CreateCredential(ctx, cred, ttl)
	if err != nil {
		return a.console.ForOperators(cli.Refused(err))
	}
	view := render.View{Object: render.From(jsonform.Token(id, cred.Principal, token)), Names: []string{id}, Text: token}
	if token == "" {
		view.Text = fmt.Sprintf("%s comes in with a certificate for %s (credential %s)", cred.Principal, cred.Certificate, id)
	}
	return a.console.Out.Print(view)
}

func (a *app) tokenListCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "list", Short: "List the credentials, and who created or revoked them (roles operator and backup)",
		Example: `raftboard token list`,
		Args:    cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			c, err := a.remote.Connect(ctx)
			if err != nil {
				return err
			}
			all, now, err := c.Credentials(ctx)
			if err != nil {
				return cli.Refused(err)
			}
			view := render.View{Table: &render.Table{Columns: render.Cols("ID", "PRINCIPAL", "ROLES", "REACHES", "STATE", "MADE BY", "+MADE")}}
			for _, cred := range all {
				view.Names = append(view.Names, cred.Id)
				view.Table.Row(cred.Id, cred.Principal, strings.Join(jsonform.RolesOf(cred), ","), cli.Reaches(cred),
					cli.CredentialState(cred, now), cred.Author, render.Time(cred.WallMs))
			}
			view.SetList(jsonform.Credentials(all, now), "credentials")
			return a.console.Out.Print(view)
		}})
}

func (a *app) tokenRevokeCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "revoke ID", Short: "Revoke a credential on all nodes (operators only)",
		Example: `ID=$(raftboard token create intern -o 'template={{.id}}')
raftboard token revoke $ID`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			c, err := a.remote.Connect(ctx)
			if err != nil {
				return err
			}
			if err := c.RevokeCredential(ctx, args[0]); err != nil {
				return a.console.ForOperators(cli.Refused(err))
			}
			return a.console.Out.Print(render.View{Object: render.From(jsonform.Revoked(args[0])), Text: "revoked " + args[0]})
		}})
}

func (a *app) tokenWhoCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "whoami", Short: "Show your name, roles and access, as the nodes see them",
		Example: `raftboard token whoami`,
		Args:    cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			c, err := a.remote.Connect(ctx)
			if err != nil {
				return err
			}
			you, err := c.Cluster().WhoAmI(ctx)
			if err != nil {
				return cli.Refused(err)
			}
			own, now, err := c.OwnCredential(ctx, you)
			if err != nil {
				return cli.Refused(err)
			}
			roles := jsonform.RolesOf(you)
			o := render.From(jsonform.WhoAmI(you, own, now))
			text := you.Principal + " (" + strings.Join(roles, ", ") + ")"
			if you.ActingFor != "" {
				text += ", acting for " + you.ActingFor
			}
			if own != nil {
				text += ", reaches " + cli.Reaches(own) + ", " + cli.CredentialState(own, now)
			}
			return a.console.Out.Print(render.View{Object: o, Text: text})
		}})
}
