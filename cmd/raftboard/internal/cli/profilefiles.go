package cli

import (
	"strings"

	"raftboard/client/profile"
	"raftboard/cmd/raftboard/exitcode"
)

// A command reads its token and its CA from files that may belong to a profile, which is a saved login. A later login
// can put another cluster's files there. This file ties a running command, and its children, to the cluster that it
// began with.

// owner is the profile that has this file, or nil. Flags and variables can name a profile's files too, as they do for a child.
func (g *Globals) owner(file string) *profile.Profile {
	if p := g.login.profile; p != nil && (file == p.TokenFile() || file == p.CAFile()) {
		return p
	}
	if p, found := profile.Owner(file); found {
		return &p
	}
	return nil
}

// owners are the profiles whose files the command uses.
func (g *Globals) owners() (owners []*profile.Profile) {
	for _, p := range []*profile.Profile{g.login.tokenOwner, g.login.caOwner} {
		if p != nil && (len(owners) == 0 || owners[0].Dir != p.Dir) {
			owners = append(owners, p)
		}
	}
	return owners
}

// findOwners notes which profiles own the command's token file and CA file. A parent command pins these profiles for its child: it
// records in a variable which cluster each belongs to. The child fails here if one now belongs to another cluster. The command's
// own profile is exempt here, because its pin is checked when that profile is read.
func (g *Globals) findOwners() error {
	g.login.tokenOwner, g.login.caOwner = g.owner(g.TokenFile), g.owner(g.TLS.CA)
	for _, p := range g.owners() {
		for pin := range strings.SplitSeq(Getenv(profile.PinVariable), ",") {
			if err := p.CheckPin(pin); err != nil && p != g.login.profile {
				return exitcode.Usagef("start the command that started this one again", "%v", err)
			}
		}
	}
	return nil
}

// pinEnv is the variable that findOwners reads in a child.
func (g *Globals) pinEnv() string {
	var pins []string
	for _, p := range g.owners() {
		pins = append(pins, p.Pin())
	}
	return profile.PinVariable + "=" + strings.Join(pins, ",")
}

// CheckLogin returns an error if a logout or a new login has taken away the files with which children reach the cluster. This process
// keeps its token, and can still give its items back.
func (g *Globals) CheckLogin() error {
	for _, p := range g.owners() {
		if err := p.CheckCluster(); err != nil {
			return exitcode.Usagef("log in to this command's cluster again, and repeat the command; no attempt was used",
				"the login that this command began with is gone: %v", err)
		}
	}
	return nil
}
