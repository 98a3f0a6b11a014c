package access

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/profile"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/invite"
)

func (a *app) loginCommand() *cobra.Command {
	var file string
	c := cli.Leaf(cli.Verb{Use: "login [STRING|-]", Short: "Save a login string as a profile, which later commands use",
		Long: `An operator gets the string from "raftboard invite NAME". Without an argument, login takes it from --file or
RAFTBOARD_LOGIN, or asks for it. It sends the string's token only to nodes of the authority that the string pins.

The profile becomes the current one. Unless --profile names it, login renews your profile of the same cluster and
principal, or names a new one after the cluster. --endpoints replaces the addresses in the string.`,
		Example: `raftboard login
raftboard login --file ann.login --profile staging`,
		Args: cobra.ArbitraryArgs,
		Run: func(ctx context.Context, args []string) error {
			if err := a.checkLoginFlags(); err != nil {
				return err
			}
			text, err := a.loginString(args, file)
			if err != nil {
				return err
			}
			login, err := invite.Parse(text, invite.Login)
			if err != nil {
				return exitcode.Usagef("", "%v", err)
			}
			return a.login(ctx, login)
		}})
	c.Flags().StringVar(&file, "file", "", "read the string from this file")
	return c
}

func (a *app) checkLoginFlags() error {
	for _, flag := range []string{"cacert", "cert", "key", "server-name", "token", "token-file", "as"} {
		if a.g.Typed(flag) {
			return exitcode.Usagef("leave out --"+flag, "the string says whom to trust and who you are, so login takes no --%s", flag)
		}
	}
	// The environment may switch profiles off with the name profile.None. As the value of --profile, that name is checked like any other.
	offByEnvironment := a.g.Profile == profile.None && !a.g.Typed("profile")
	if a.g.Profile == "" || offByEnvironment {
		return nil
	}
	if err := profile.CheckName(a.g.Profile); err != nil {
		return exitcode.Usagef("--profile staging", "%v", err)
	}
	return nil
}

func (a *app) login(ctx context.Context, login invite.Invitation) error {
	// Only the flag replaces the string's addresses. RAFTBOARD_ENDPOINTS is probably left over from another cluster.
	if a.g.Typed("endpoints") {
		login.Endpoints = a.g.Endpoints
	}
	cfg := client.DefaultConfig()
	cfg.Endpoints = login.Endpoints
	if cfg.Validate() != nil {
		return exitcode.Usagef("--endpoints HOST:8970", "%v", cfg.Validate())
	}
	bundle, err := login.Trust(ctx, nil)
	if errors.Is(err, invite.ErrUnreachable) {
		return &exitcode.Error{Status: exitcode.Unavailable, Msg: err.Error(),
			Hint: cmp.Or(invite.ProxyStep(err), "check that the nodes run; if this machine reaches them at another address, add --endpoints HOST:PORT")}
	}
	if err != nil {
		return exitcode.Usagef("check the address, or ask an operator for a new string; a proxy that ends TLS needs a token instead (docs/deploy.md)", "%v", err)
	}
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(bundle)
	cfg.TLS = func() (*tls.Config, error) {
		return &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: authorities}, nil
	}
	cfg.Token = login.Token
	cfg.Timeout = a.g.Timeout

	p, you, err := describeLogin(ctx, cfg)
	if errors.Is(err, client.ErrUnauthenticated) {
		return &exitcode.Error{Status: exitcode.Forbidden, Msg: "the cluster refuses this login string: it has expired or was revoked",
			Hint: "an operator makes a new one with raftboard invite NAME"}
	}
	if err != nil {
		return cli.Refused(err)
	}
	p.Cluster = login.Cluster
	remark, err := a.nameProfile(&p)
	if err != nil {
		return err
	}
	if p, err = a.store.Save(p, bundle, login.Token); err == nil {
		err = a.store.Use(p.Name)
	}
	if err != nil {
		return &exitcode.Error{Status: exitcode.Other, Msg: "the profile cannot be saved: " + err.Error(),
			Hint: "set RAFTBOARD_CONFIG_DIR to a directory that you can write, for login and for later commands"}
	}
	if remark != "" {
		a.console.WarnOfLoss("%s", remark)
	}
	return a.welcome(p, you)
}

// describeLogin asks the cluster for the contents of a profile. It leaves the profile's name and the cluster's name empty.
func describeLogin(ctx context.Context, cfg client.Config) (p profile.Profile, you *boardpb.Actor, err error) {
	c, err := client.Dial(cfg)
	if err != nil {
		return p, nil, err
	}
	defer func() { _ = c.Close() }() // it has only read
	if you, err = c.Cluster().WhoAmI(ctx); err != nil {
		return p, nil, err
	}
	// This read makes the cluster check that the credential is still valid.
	if _, _, err := c.OwnCredential(ctx, you); errors.Is(err, client.ErrUnauthenticated) {
		return p, nil, err
	}
	urls := c.Cluster().HTTPURLs(ctx) // this comes before Membership, because it waits until a new node is among the members
	const local = true                // one node answers from what it knows
	members, err := c.Cluster().Membership(ctx, local)
	if err != nil {
		return p, nil, err
	}
	// If some URLs are missing, ask again. Connecting to a far node can take longer than one call of HTTPURLs waits.
	for try := 0; try < 2 && len(urls) < len(members.Endpoints); try++ {
		if more := c.Cluster().HTTPURLs(ctx); len(more) > len(urls) {
			urls = more
		}
	}
	p = profile.Profile{ClusterID: members.ClusterID, Principal: you.GetPrincipal(), Endpoints: cfg.Endpoints, URLs: urls}
	// The profile follows the members' own addresses only if the login has used at least one of them. Otherwise this machine
	// probably cannot reach those addresses, as behind NAT.
	others := slices.DeleteFunc(slices.Clone(cfg.Endpoints), func(addr string) bool { return slices.Contains(members.Endpoints, addr) })
	usedMemberAddress := len(others) < len(cfg.Endpoints)
	if usedMemberAddress {
		p.FollowMembers = true
		p.Fixed = others
		p.Endpoints = slices.Concat(members.Endpoints, others)
	}
	return p, you, nil
}

// nameProfile sets p.Name, and returns what the user must be told about the choice. It takes a name that holds the login of
// another cluster or principal only if the flag --profile asks for that, because that login's token may exist nowhere else.
func (a *app) nameProfile(p *profile.Profile) (remark string, err error) {
	p.Name = a.g.Profile
	if p.Name != "" && p.Name != profile.None {
		switch other := a.otherLoginIn(p.Name, *p); {
		case other == "":
			return "", nil
		case a.g.Typed("profile"):
			return fmt.Sprintf("note: this replaced another login in the profile %s: %s", p.Name, other), nil
		default:
			return "", &exitcode.Error{Status: exitcode.State, Hint: "add --profile " + p.Name + " to replace it, or --profile with another name",
				Msg: fmt.Sprintf("%s names the profile %s, which holds another login: %s", profile.Variable, p.Name, other)}
		}
	}
	p.Name = a.renewed(*p)
	if p.Name != "" {
		return "", nil
	}
	return a.chooseFreeName(p), nil
}

// chooseFreeName sets p.Name to the first free name of CLUSTER, CLUSTER-PRINCIPAL, CLUSTER-PRINCIPAL-2 and so on. It returns a
// remark for the user if the first name was taken.
func (a *app) chooseFreeName(p *profile.Profile) (remark string) {
	first := p.Cluster
	if profile.CheckName(first) != nil {
		first = "default"
	}
	longer := fmt.Sprintf("%.24s-%.32s", first, p.Principal)
	p.Name = first
	for n := 1; a.otherLoginIn(p.Name, *p) != ""; n++ {
		p.Name = longer
		if n > 1 {
			p.Name += fmt.Sprint("-", n)
		}
	}
	if p.Name != first {
		remark = fmt.Sprintf("note: the profile %s keeps its login (%s), so this one is called %s; --profile %[1]s would replace it. "+
			"Agents that were set up with %[1]s keep using it; to move one, run raftboard mcp config again",
			first, a.otherLoginIn(first, *p), p.Name)
	}
	return remark
}

// otherLoginIn describes the login that is saved under a profile name. It returns "" if p may take that name, because the name is
// free or holds the same login.
func (a *app) otherLoginIn(name string, p profile.Profile) string {
	old, err := a.store.Read(name)
	_, statErr := os.Lstat(old.Dir) // if this fails because a directory cannot be entered, Save reports that later
	isFree := statErr != nil || errors.Is(err, profile.ErrMissing)
	if isFree || err == nil && sameLogin(old, p) {
		return ""
	}
	if err != nil { // a newer release may have written it
		return "one that this raftboard cannot read"
	}
	return describe(old)
}

func sameLogin(one, other profile.Profile) bool {
	return one.ClusterID == other.ClusterID && one.Principal == other.Principal
}

// renewed returns the name of a saved profile with the same cluster and principal as p, or "". It prefers the current profile.
func (a *app) renewed(p profile.Profile) string {
	current, _ := a.store.Current() // what cannot be read is not renewed
	names, _ := a.store.Names()
	for _, name := range append([]string{current, cmp.Or(p.Cluster, "default")}, names...) {
		if old, err := a.store.Read(name); err == nil && sameLogin(old, p) {
			return name
		}
	}
	return ""
}

// describe names a login by its principal and cluster, so that a user can tell it from the others.
func describe(p profile.Profile) string {
	return p.Principal + " at " + cmp.Or(p.Cluster, strings.Join(p.Endpoints, ", "))
}

func (a *app) welcome(p profile.Profile, you *boardpb.Actor) error {
	roles := jsonform.RolesOf(you)
	const isCurrent = true
	object := profileObject(p, isCurrent)
	object.Add("roles", roles)
	text := fmt.Sprintf("logged in as %s (%s), with the profile %s", p.Principal, strings.Join(roles, ", "), p.Name)
	if err := a.console.Out.Print(render.View{Object: object, Names: []string{p.Name}, Text: text}); err != nil {
		return err
	}
	if len(p.URLs) > 0 {
		a.console.Warn("The dashboard is at %s/ui/. It asks for the token in %s", p.URLs[0], p.TokenFile())
	} else {
		a.console.Warn("No node's HTTP port was found, so Python needs RAFTBOARD_URL.")
	}
	a.console.Warn("Browsers and curl must trust the authority in %s", p.CAFile())
	a.console.Warn("Try: raftboard status")
	a.warnOfVariables(p)
	return nil
}
