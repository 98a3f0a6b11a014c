package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/jsonform"
)

// tokenCommand is for who may come in where a server checks credentials.
func (a *app) tokenCommand() *cobra.Command {
	return cli.Noun(cli.Verb{Use: "token", Short: "Create and revoke the credentials of callers",
		Example: `raftboard token create worker-1 --role worker
raftboard token list`},
		a.tokenCreateCommand(), a.tokenListCommand(), a.tokenRevokeCommand(), a.tokenWhoCommand())
}

func (a *app) tokenCreateCommand() *cobra.Command {
	cred, roles, ttl := &boardpb.Credential{}, []string{}, time.Duration(0)
	c := cli.Leaf(cli.Verb{Use: "create NAME", Short: "Create a token, or admit a client certificate (operators only)",
		Long: `The token is shown only once. Its holder acts under NAME. To create the first token, call with a
node's certificate (--cert and --key), which has the operator role.`,
		Example: `raftboard token create worker-7 --boards default --keys 'claims/**' --ttl 24h`,
		Args:    cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			cred.Principal, cred.Roles = args[0], nil
			for _, word := range roles {
				role, known := jsonform.ParseRole(word)
				if !known {
					return exitcode.Usagef("--role worker", "%q is no role: %s", word, strings.Join(roleWords(), ", "))
				}
				cred.Roles = append(cred.Roles, role)
			}
			return a.createToken(ctx, cred, ttl)
		}})
	c.Flags().StringSliceVar(&roles, "role", []string{"worker"}, "grant these roles: "+strings.Join(roleWords(), ", "))
	c.Flags().StringSliceVar(&cred.Boards, "boards", nil, "allow access to these boards only (default: all)")
	c.Flags().StringSliceVar(&cred.Keys, "keys", nil, "allow access to keys of these patterns, and to nothing else (default: everything)")
	c.Flags().DurationVar(&ttl, "ttl", 0, "expire it after this long, not counting the cluster's downtime (default: never)")
	c.Flags().StringVar(&cred.Certificate, "certificate", "", "admit client certificates with this URI or DNS name, instead of making a token")
	return c
}

func roleWords() (words []string) {
	for role := boardpb.Role_ROLE_WORKER; role <= boardpb.Role_ROLE_BACKUP; role++ {
		words = append(words, jsonform.RoleWord(role))
	}
	return words
}

func (a *app) createToken(ctx context.Context, cred *boardpb.Credential, ttl time.Duration) error {
	c, err := a.remote.Connect(ctx)
	if err != nil {
		return err
	}
	id, token, err := c.CreateCredential(ctx, cred, ttl)
	if err != nil {
		return a.forOperators(cli.Refused(err))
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
				view.Table.Row(cred.Id, cred.Principal, strings.Join(jsonform.RolesOf(cred), ","), reaches(cred), credentialState(cred, now),
					cred.Author, render.Time(cred.WallMs))
			}
			view.SetList(jsonform.Credentials(all, now), "credentials")
			return a.console.Out.Print(view)
		}})
}

func reaches(c *boardpb.Credential) string {
	boards, keys := "all boards", ""
	if len(c.Boards) > 0 {
		boards = strings.Join(c.Boards, ",")
	}
	if len(c.Keys) > 0 {
		keys = ": " + strings.Join(c.Keys, ",")
	}
	return boards + keys
}

func credentialState(c *boardpb.Credential, now int64) string {
	switch {
	case c.RevokedBy != "":
		return "revoked by " + c.RevokedBy
	case jsonform.CredentialState(c, now) == "expired":
		return "expired"
	case c.ExpiresTMs > 0:
		return "holds for " + render.Duration(c.ExpiresTMs-now)
	}
	return "holds"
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
				return a.forOperators(cli.Refused(err))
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
				text += ", reaches " + reaches(own) + ", " + credentialState(own, now)
			}
			return a.console.Out.Print(render.View{Object: o, Text: text})
		}})
}

// forOperators tells who may not make or revoke credentials who may: the board's own hint is to have one made.
func (a *app) forOperators(err error) error {
	if exitcode.From(err) != exitcode.Forbidden {
		return err
	}
	return cli.Hinted(err, a.console.Hint("only operators make and revoke credentials, with one that reaches all boards and keys; {token-whoami} shows yours"))
}
