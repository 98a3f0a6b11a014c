package cli

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"raftboard/client/profile"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/internal/hint"
)

// login says what a command took from a profile.
type login struct {
	profile   *profile.Profile // nil if none is in use
	endpoints bool             // the endpoints are the profile's
	// token is true if the credential is the profile's token.
	token    bool
	withheld string // why a profile, or its token, was not used

	tokenOwner, caOwner *profile.Profile // the profiles that own the token file and the CA file in use, if any
}

// ProfileInUse is nil until SignIn has found one.
func (g *Globals) ProfileInUse() *profile.Profile { return g.login.profile }

// HasCredential tells whether a token or a certificate is set.
func (g *Globals) HasCredential() bool { return g.Token+g.TokenFile+g.TLS.Cert != "" }

// SignIn completes the connection's settings from --data-dir or from a profile, once. Connecting calls it, so a command that
// calls no node is independent of profiles, damaged ones included.
func (rem *Remote) SignIn() error {
	g := rem.g
	if g.signedIn {
		return nil
	}
	g.signedIn = true
	if g.DataDir != "" {
		return g.signInAsNode()
	}
	if err := g.useProfile(); err != nil {
		return ProfileError(err)
	}
	if err := g.findOwners(); err != nil {
		return err
	}
	p := g.login.profile
	if p == nil {
		return rem.tryLocalNode()
	}
	if err := g.refuseOtherCluster(p); err != nil {
		return err
	}
	if g.login.token && p.Exposed() {
		rem.console.Warn("warning: other users may be able to read your token; run: chmod 600 %s", hint.Quote(p.TokenFile()))
	}
	usesProfileEndpoint := slices.ContainsFunc(g.Endpoints, func(addr string) bool { return slices.Contains(p.Endpoints, addr) })
	hasOtherCredential := !g.login.token && g.HasCredential()
	// The command may be going to another cluster than the profile's. TLS would not show that, because two clusters may share an
	// authority.
	if g.Profile != "" && !usesProfileEndpoint && hasOtherCredential {
		if g.Typed("profile") && !g.Typed("endpoints") {
			return exitcode.Usagef("run: "+hint.Local.Unset(g.WinningVariables()...)+"; or leave out --profile",
				"variables replace both the endpoints and the token of the profile %s, so this command would go to %s", p.Name, strings.Join(g.Endpoints, ", "))
		}
		rem.console.WarnOfLoss("warning: this command uses neither the endpoints nor the token of the profile %s, and goes to %s",
			p.Name, strings.Join(g.Endpoints, ", "))
	}
	if winners := g.WinningVariables(); g.Typed("profile") && len(winners) > 0 {
		rem.console.Warn("warning: %s", Overruled(p.Name, winners))
	}
	return nil
}

// refuseOtherCluster stops a command whose profile and environment variables mean different clusters. That can happen in a
// program that the commands work, run or lock have started.
func (g *Globals) refuseOtherCluster(p *profile.Profile) error {
	if g.Profile == "" {
		if err := p.CheckLoginVariable(); err != nil {
			return exitcode.Usagef("raftboard login switches to that cluster; to stay, add --profile "+p.Name+" or "+hint.Local.Unset("RAFTBOARD_LOGIN"), "%v", err)
		}
		return nil
	}
	otherToken := g.login.tokenOwner != nil && g.login.tokenOwner.ClusterID != p.ClusterID && !g.Typed("token-file")
	if otherToken || p.Foreign(g.TLS.CA) && !g.Typed("cacert") {
		return exitcode.Usagef(Overruled(p.Name, g.WinningVariables()), "you named the profile %s, but variables lead to another cluster", p.Name)
	}
	return nil
}

// useProfile fills in what flags and variables have left open.
func (g *Globals) useProfile() error {
	named := g.Profile != "" // the user has named a profile
	hasEndpoints := g.flags.Changed("endpoints")
	fullyConfigured := hasEndpoints && g.TLS.CA != "" && g.HasCredential()
	if !named && fullyConfigured {
		return nil
	}
	store := profile.UserStore()
	name, err := store.Selected(profile.PinnedName(g.Profile))
	// A credential with a server name is complete without a profile, as for a proxy that has a public certificate.
	if !named && g.serverName != "" && g.HasCredential() {
		if name != "" {
			g.login.withheld = "the profile " + name + " was not used, because you gave a credential and a server name; --profile " + name + " uses it too"
		}
		return nil
	}
	if name == "" { // no profile is selected, or the selection has failed
		return err
	}
	p, err := store.Read(name)
	if err = cmp.Or(err, p.CheckPin(g.Profile)); err != nil {
		return err
	}
	if !named && hasEndpoints && p.IsLocalTrial(g.Endpoints) {
		g.login.withheld = "the profile " + name + " was not used, because the endpoints are on loopback; --profile " + name + " uses it there too"
		return nil
	}
	if err := p.Check(); err != nil {
		return err
	}
	trusted := g.TLS.CA == "" || p.Trusts(g.TLS.CA)
	if !trusted && !g.HasCredential() {
		g.login.withheld = "the token of the profile " + name + " was not sent, because --cacert or RAFTBOARD_CACERT names another authority"
	}
	if !trusted && !named {
		return nil
	}
	g.login.profile = &p
	g.login.endpoints = !hasEndpoints
	g.login.token = trusted && !g.HasCredential()
	g.TLS.CA = cmp.Or(g.TLS.CA, p.CAFile())
	if g.login.endpoints {
		g.Endpoints = p.Endpoints
	}
	if g.login.token {
		g.TokenFile = p.TokenFile()
	}
	return nil
}

// WinningVariables lists the variables that are set and take the place of a profile's settings.
func (g *Globals) WinningVariables() (names []string) {
	for _, flag := range []string{"endpoints", "cacert", "token", "token-file", "cert"} {
		if variable := VariableOf(g.flags.Lookup(flag)); Getenv(variable) != "" {
			names = append(names, variable)
		}
	}
	return names
}

// Overruled tells a user that variables win over a profile.
func Overruled(name string, variables []string) string {
	return "variables win over the profile " + name + "; to use it as it is, run: " + hint.Local.Unset(variables...)
}

// ProfileError adds the next step to an error of package profile.
func ProfileError(err error) error {
	next := "raftboard login --profile NAME saves it again, and --profile none goes without a profile"
	if errors.Is(err, profile.ErrReplaced) {
		next = "log in to the earlier cluster again under that name, or run raftboard mcp config again for the new one"
	}
	if errors.Is(err, profile.ErrMissing) {
		next = "raftboard profile list shows the profiles, and --profile none goes without one; after a logout, run raftboard login again"
	}
	return exitcode.Usagef(next, "%v", err)
}
