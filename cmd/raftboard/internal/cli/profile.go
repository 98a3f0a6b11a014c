package cli

import (
	"cmp"
	"errors"
	"net"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/internal/hint"
	"raftboard/internal/profile"
)

// login says what a command took from a profile.
type login struct {
	profile   *profile.Profile // nil if none is in use
	endpoints bool             // the endpoints are the profile's
	token     bool             // and so is the credential
	withheld  string           // why a profile, or its token, was not used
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
	p := g.login.profile
	if p == nil {
		return nil
	}
	if g.login.token && p.Exposed() {
		rem.console.Warn("warning: other users may be able to read your token; run: chmod 600 %s", hint.Quote(p.TokenFile()))
	}
	if winners := g.WinningVariables(); g.Typed("profile") && len(winners) > 0 {
		rem.console.Warn("warning: %s", Overruled(p.Name, winners))
	}
	return nil
}

// useProfile fills in what flags and variables have left open.
func (g *Globals) useProfile() error {
	named, hasEndpoints := g.Profile != "", g.flags.Changed("endpoints")
	if !named && hasEndpoints && g.TLS.CA != "" && g.HasCredential() {
		return nil
	}
	store := profile.UserStore()
	name, err := store.Selected(g.Profile)
	if name == "" {
		return err
	}
	p, err := store.Read(name)
	if err != nil {
		return err
	}
	if !named && hasEndpoints && isLocalTrial(g.Endpoints, p.Endpoints) {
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
	g.login.profile, g.login.endpoints, g.login.token = &p, !hasEndpoints, trusted && !g.HasCredential()
	g.TLS.CA = cmp.Or(g.TLS.CA, p.CAFile())
	if g.login.endpoints {
		g.Endpoints = p.Endpoints
	}
	if g.login.token {
		g.TokenFile = p.TokenFile()
	}
	return nil
}

// isLocalTrial recognizes the endpoints of raftboard dev, whose scripts must go on working after a login.
func isLocalTrial(endpoints, ofProfile []string) bool {
	return !slices.ContainsFunc(endpoints, func(addr string) bool { return !IsLoopback(addr) || slices.Contains(ofProfile, addr) })
}

// IsLoopback tells whether an endpoint means the caller's own machine.
func IsLoopback(endpoint string) bool {
	host, _, err := net.SplitHostPort(endpoint)
	return err == nil && (host == "" || host == "localhost" || net.ParseIP(host).IsLoopback())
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
	return "variables win over the profile " + name + "; to use it as it is, run: unset " + strings.Join(variables, " ")
}

// ProfileError adds the next step to an error of package profile.
func ProfileError(err error) error {
	next := "raftboard login saves it again, and --profile none goes without a profile"
	if errors.Is(err, profile.ErrMissing) {
		next = "raftboard profile list shows the profiles, and --profile none goes without one"
	}
	return exitcode.Usagef(next, "%v", err)
}
