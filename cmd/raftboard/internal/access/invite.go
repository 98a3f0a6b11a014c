package access

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/profile"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/internal/hint"
	"raftboard/transport"
	"raftboard/transport/invite"
)

type inviteFlags struct {
	cli.ScopeFlags
	node      bool
	addresses []string
	out       stringFile
}

func (a *app) inviteCommand() *cobra.Command {
	var f inviteFlags
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "invite [NAME]", Short: "Print a string that lets a person, a worker or a node in (operators only)",
		Long: `With NAME, it prints a login string for "raftboard login", whose holder acts under NAME. With --node, it prints
a join string for "raftboard serve --join", whose holder gets full control of the cluster. A string is shown only once,
and works on any number of machines until it expires or "raftboard token revoke" ends it.

Unless you give a credential or name a profile, invite signs in as the node of RAFTBOARD_DATA_DIR, else with the
current profile, else as the node of ` + cli.DefaultDataDir + `. It says which cluster the string is for.`,
		Example: `raftboard invite --node
raftboard invite ann --role operator
raftboard invite ci --boards default --keys 'claims/**' --ttl 24h`,
		Args: cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			cred, err := f.credential(c.Flags(), args)
			if err := cmp.Or(err, f.out.check(c.Flags())); err != nil {
				return err
			}
			if f.out.kept() {
				a.console.Warn("%s exists and was kept, so nobody was invited.", f.out.path)
				return nil
			}
			return a.invite(ctx, f, cred)
		}})
	c.Flags().BoolVar(&f.node, "node", false, "print a join string for new nodes")
	f.Declare(c.Flags(), "never, or 1h with --node")
	c.Flags().StringSliceVar(&f.addresses, "address", nil, "name these gRPC addresses in the string, as behind NAT (default: the nodes' own)")
	f.out.declare(c.Flags())
	return c
}

// credential checks the flags, and returns the credential of a login string. It returns nil for a join string.
func (f *inviteFlags) credential(flags *pflag.FlagSet, args []string) (*boardpb.Credential, error) {
	switch {
	case !f.node && len(args) == 0:
		return nil, exitcode.Usagef("raftboard invite NAME for a person or a worker, or raftboard invite --node", "say whom to invite")
	case !f.node:
		return f.Credential(args[0])
	case len(args) > 0:
		return nil, exitcode.Usagef("leave it out, and name the node with raftboard serve --node-name NAME", "--node takes no name")
	case flags.Changed("role") || flags.Changed("boards") || flags.Changed("keys"):
		return nil, exitcode.Usagef("leave out --role, --boards and --keys", "a node holds all of the cluster, so a join string cannot be limited")
	case flags.Changed("ttl") && f.TTL <= 0:
		return nil, exitcode.Usagef("--ttl 24h", "a join string must expire, so --ttl must be above zero")
	}
	f.TTL = cmp.Or(f.TTL, client.DefaultJoinTTL)
	return nil, nil
}

// request makes a join string if cred is nil, and otherwise a login string.
func (a *app) request(ctx context.Context, f inviteFlags, cred *boardpb.Credential) (made client.Invitation, err error) {
	if err := a.signIn(ctx); err != nil {
		return made, err
	}
	c, err := a.remote.Connect(ctx)
	if err != nil {
		return made, err
	}
	if cred == nil {
		made, err = c.InviteNode(ctx, f.TTL, f.addresses...)
	} else {
		made, err = c.Invite(ctx, cred, f.TTL, f.addresses...)
	}
	if errors.Is(err, client.ErrForbidden) {
		return made, a.console.ForOperators(cli.Refused(err))
	}
	if err != nil {
		return made, cli.Refused(err)
	}
	return made, nil
}

func (a *app) invite(ctx context.Context, f inviteFlags, cred *boardpb.Credential) (err error) {
	var made client.Invitation
	joinWith, loginWith := "--join STRING", "STRING"
	if f.out.wanted() {
		err = f.out.write(func() (text string, err error) {
			made, err = a.request(ctx, f, cred)
			return made.Text, err
		})
		made.Text = "" // the secret goes only to the file, because standard output may end up in a log
		joinWith, loginWith = "--join-file "+hint.Quote(f.out.path), "--file "+hint.Quote(f.out.path)
	} else {
		made, err = a.request(ctx, f, cred)
	}
	if err != nil {
		return err
	}
	kind, principal, next := "node", "join", "On each new node, run: raftboard serve "+joinWith
	if !f.node {
		kind, principal, next = "login", cred.Principal, "On the machine of "+cred.Principal+", run: raftboard login "+loginWith
	}
	object := render.From(jsonform.Invitation(made.ID, made.Text, kind, principal, made.Endpoints, f.TTL))
	if err := a.console.Out.Print(render.View{Object: object, Names: []string{made.ID}, Text: cmp.Or(made.Text, "wrote "+f.out.path)}); err != nil {
		return err
	}
	expiry := "does not expire"
	if f.TTL > 0 {
		expiry = "expires in " + render.Duration(f.TTL.Milliseconds())
	}
	nodes := made.Endpoints
	if len(f.addresses) > 0 { // the string then has those addresses, so name the nodes that this command has asked
		nodes = a.g.Endpoints
	}
	a.console.Warn("The string is for the cluster at %s, reached %s.", strings.Join(nodes, ", "), a.signedInBy())
	a.console.Warn("%s", next)
	a.console.Warn("Keep the string secret. It %s. To revoke it, run: %s", expiry, strings.TrimSuffix(a.console.Hint("{token-revoke}"), "ID")+made.ID)
	isRemote := func(addr string) bool { return !profile.IsLoopback(addr) }
	if len(f.addresses) == 0 && !slices.ContainsFunc(made.Endpoints, isRemote) {
		a.console.Warn("note: the string names %s, so it works only on the nodes' machine; --address names others", strings.Join(made.Endpoints, ", "))
	}
	if len(f.addresses) > 0 {
		a.warnOfUncertified(ctx, f.addresses)
	}
	if f.node {
		a.explainStore(ctx)
	}
	return nil
}

// explainStore says what a new node means for attached files, whose bytes the cluster does not replicate.
func (a *app) explainStore(ctx context.Context) {
	const local = true // one node answers from its own view, without asking the others
	status, err := a.remote.Conn.Cluster().Status(ctx, local)
	if err != nil {
		a.console.Warn("note: the store of attachments was not checked: %v", err)
	}
	for _, n := range status.GetNodes() {
		switch store := n.GetAttachments(); {
		case store == nil: // this node has reported no store
		case store.Configured:
			a.console.Warn("Each new node must also share the store of attached files: --attachments %s", hint.Quote(store.Location))
		case store.Files > 0:
			a.console.WarnOfLoss("warning: the cluster has %s, but node %s uses its own folder %s, which new nodes neither read nor copy: "+
				"first move the files to a store that every node names in --attachments (docs/nodes.md)", cli.CountOf(store.Files, "attached file"), n.Name, store.Location)
		default:
			a.console.Warn("Several nodes take attached files only if all have the same --attachments, a bucket or a shared directory.")
		}
	}
}

// warnOfUncertified warns of hosts in --address that no node's certificate names. It does not refuse them,
// because the same string works once a node has been restarted with the name.
func (a *app) warnOfUncertified(ctx context.Context, addresses []string) {
	nodes := slices.Clone(a.g.Endpoints)
	const local = false // ask for the cluster's view, and not for one node's own
	if members, err := a.remote.Conn.Cluster().Membership(ctx, local); err == nil {
		nodes = append(nodes, members.Endpoints...)
	}
	slices.Sort(nodes)
	hosts, err := invite.Uncertified(ctx, addresses, slices.Compact(nodes), nil)
	if err != nil {
		a.console.Warn("note: --address was not compared with the nodes' certificates: %v", err)
	}
	for _, host := range hosts {
		a.console.WarnOfLoss("warning: no node that answered has %s in its certificate, so the string will not work at that address: "+
			"restart the node behind it with --cert-host %[1]s, or add the name to its --tls-cert", host)
	}
}

// signIn chooses the credential. If the user gave none, it falls back on the node of this machine, so that the
// first invitation needs no flag.
func (a *app) signIn(ctx context.Context) error {
	if a.g.DataDir != "" {
		a.awaitNode(ctx, a.g.DataDir)
	}
	namesProfile := a.g.Profile != "" && a.g.Profile != profile.None
	if a.g.DataDir != "" || a.g.HasCredential() || namesProfile {
		return a.remote.SignIn()
	}
	hasEndpoints := a.console.Command.Flags().Changed("endpoints")
	dir := cli.Getenv("RAFTBOARD_DATA_DIR")
	if dir == "" {
		if err := a.remote.SignIn(); err != nil {
			return err
		}
		// The current profile wins over the default directory.
		if p := a.g.ProfileInUse(); p != nil {
			if hasEndpoints { // the user has said which cluster is meant
				return nil
			}
			return refuseTwoClusters(ctx, *p, cli.DefaultDataDir)
		}
		dir = cli.DefaultDataDir
	}
	if !hasEndpoints {
		a.awaitNode(ctx, dir)
	} else if _, err := transport.ReadLocalAccess(dir); err != nil {
		return a.remote.SignIn() // the nodes at those endpoints will say what is missing
	}
	return a.g.SignInAsLocalNode(dir)
}

// refuseTwoClusters returns an error if a node runs in dir and belongs to another cluster than the current profile.
// The user could mean either cluster.
func refuseTwoClusters(ctx context.Context, current profile.Profile, dir string) error {
	if node, err := transport.ReadLocalAccess(dir); err == nil && current.Foreign(node.TLS.CA) && cli.Listens(ctx, []string{node.Endpoint}) {
		return exitcode.Usagef("add --data-dir "+hint.Quote(dir)+" for the node's cluster, or --profile "+current.Name+" for the profile's",
			"the node in %s belongs to another cluster than the current profile, %s (%s)", dir, current.Name, describe(current))
	}
	return nil
}

func (a *app) signedInBy() string {
	switch p := a.g.ProfileInUse(); {
	case a.g.DataDir != "":
		return "by the directory " + a.g.DataDir
	case p != nil:
		return "by the profile " + p.Name
	}
	return "by flags or variables"
}

// directoryWithin is how long a node that was just started may take to create its directory, unless --timeout is given.
// A user who mistypes the directory waits this long for the error.
const directoryWithin = 3 * time.Second

// awaitNode gives a node that has only just started the time to listen, and to be elected. If it never does,
// the sign-in that follows reports that.
func (a *app) awaitNode(ctx context.Context, dir string) {
	a.g.AwaitFirstLeader()
	ctx, cancel := context.WithTimeout(ctx, a.g.Timeout)
	defer cancel()
	for began := time.Now(); ; {
		access, err := transport.ReadLocalAccess(dir)
		endpoints := []string{access.Endpoint}
		if a.g.Typed("endpoints") {
			endpoints = a.g.Endpoints
		}
		if err == nil && cli.Listens(ctx, endpoints) {
			return
		}
		_, statErr := os.Stat(dir)
		unreadable := err != nil && !errors.Is(err, fs.ErrNotExist)
		dirOverdue := statErr != nil && time.Since(began) > directoryWithin && !a.g.Typed("timeout")
		if unreadable || dirOverdue || concurrent.Sleep(ctx, 100*time.Millisecond) != nil {
			return
		}
	}
}
