package cli

import (
	"errors"
	"fmt"

	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
)

// CredentialNote says where the credential came from, if that may explain a refusal with this code. Otherwise it is "".
func (g *Globals) CredentialNote(code boardpb.Code) string {
	rejected := code == boardpb.Code_CODE_UNAUTHENTICATED
	flag := g.credentialFlag()
	switch {
	case flag == "" || g.DataDir != "":
		return ""
	case g.hidesLogin() && (rejected || code == boardpb.Code_CODE_FORBIDDEN):
		return fmt.Sprintf("the credential comes from %s, because %s", g.sourceOf(flag), Overruled(g.login.profile.Name, g.WinningVariables()))
	case !rejected:
		return ""
	case g.login.tokenOwner != nil:
		return fmt.Sprintf("the token is that of the profile %s; for a new one, an operator runs raftboard invite %s, and you run raftboard login --profile %[1]s",
			g.login.tokenOwner.Name, g.login.tokenOwner.Principal)
	}
	note := "the credential comes from " + g.sourceOf(flag)
	if flag != "token" {
		note += ", which names " + g.flags.Lookup(flag).Value.String()
	}
	if whyNoProfile := g.login.withheld; whyNoProfile != "" {
		return whyNoProfile + "; " + note
	}
	return note
}

// credentialFlag names the flag whose credential the nodes look at, or is "".
func (g *Globals) credentialFlag() string {
	switch {
	case g.TokenFile != "":
		return "token-file"
	case g.Token != "":
		return "token"
	case g.TLS.Cert != "":
		return "cert"
	}
	return ""
}

// sourceOf names a global flag if it was typed, and otherwise its variable.
func (g *Globals) sourceOf(flag string) string {
	if g.Typed(flag) {
		return "--" + flag
	}
	return VariableOf(g.flags.Lookup(flag))
}

// hidesLogin tells that a variable, which its user may have forgotten, takes the place of the profile's token.
func (g *Globals) hidesLogin() bool {
	p := g.login.profile
	if p == nil || !g.HasCredential() {
		return false
	}
	return g.TokenFile != p.TokenFile() && !g.Typed(g.credentialFlag())
}

// loginRefused tells whether the nodes did not accept the credential of somebody who has a profile. The nodes' own hint asks for a bare
// token, which is the wrong advice for that user.
func (g *Globals) loginRefused(err error) bool {
	e, is := errors.AsType[*exitcode.Refused](err)
	if !is || e.Result.GetCode() != boardpb.Code_CODE_UNAUTHENTICATED {
		return false
	}
	return g.login.tokenOwner != nil || g.hidesLogin()
}
