package cli

import (
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"raftboard/client"
	"raftboard/client/profile"
	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	"raftboard/transport/certs"
)

// signInNote says where the addresses and the credential came from, after a failure that they may have caused. The
// hints of nodes and of the client know nothing of profiles.
func (rem *Remote) signInNote(err error) string {
	g := rem.g
	verb := verbOf(rem.console.Command)
	var r *boardpb.Result
	if e, is := errors.AsType[*exitcode.Refused](err); is {
		r = e.Result
	}
	if note := g.CredentialNote(r.GetCode()); note != "" {
		return note
	}
	rejected := r.GetCode() == boardpb.Code_CODE_UNAUTHENTICATED
	noNodeReached := errors.As(err, new(unreachable))
	mayBeSignIn := rejected || r.GetCode() == boardpb.Code_CODE_UNAVAILABLE || noNodeReached
	if !mayBeSignIn || g.DataDir != "" {
		return ""
	}

	refusal, _ := errors.AsType[nodeRefusal](err)
	tlsFailed := r.GetField() == client.FieldTLS
	clusterUnavailable := r != nil && !rejected && !tlsFailed // the other codes were ruled out above
	p := g.login.profile                                      // nil if none is in use
	// g.login.token and g.login.endpoints say that the token and the endpoints came from p.
	// g.login.withheld says why a profile or its token was not used.
	switch {
	case g.login.withheld != "" && (rejected || tlsFailed):
		return g.login.withheld
	case g.login.token && errors.As(refusal.fromClient, new(x509.UnknownAuthorityError)):
		return fmt.Sprintf("the profile %s does not know these nodes' authority; if that was replaced, run raftboard login --profile %[1]s with a new string",
			p.Name)
	case p != nil && !g.login.endpoints && errors.Is(refusal.fromClient, certs.ErrNoTLS):
		return fmt.Sprintf("the profile %s made this command use TLS; for a cluster without it, give --profile none or %s",
			p.Name, hint.Local.Export("RAFTBOARD_PROFILE", "none"))
	case p != nil && clusterUnavailable && verb == "status":
		return fmt.Sprintf("this command used the profile %s; on a node's machine, raftboard status --data-dir DIR needs none, and no leader", p.Name)
	case p != nil && !rejected:
		return fmt.Sprintf("this command used the profile %s; raftboard profile show prints it, and --profile none goes without it", p.Name)
	case !g.HasCredential() && (rejected || errors.Is(refusal.fromClient, certs.ErrNeedsTLS)):
		note := "the short way in is raftboard login, with the string that an operator gets from raftboard invite NAME"
		if rem.takesDataDir() {
			note += "; on a node's machine, --data-dir DIR needs no login"
		}
		return note
	case rem.takesDataDir() && !g.flags.Changed("endpoints") && noNodeReached:
		return "for a secured cluster, run raftboard login first, or on a node's machine add --data-dir DIR"
	}
	return ""
}

// unreachable marks the error of a command that found no node to connect to.
type unreachable struct{ error }

func (e unreachable) Unwrap() error { return e.error }

// refuseStrings catches a join or login string in a global flag, before some message or configuration repeats it.
func (g *Globals) refuseStrings() error {
	for _, name := range []string{"token", "endpoints", "profile"} {
		f := g.flags.Lookup(name)
		if hint := StringHint(f.Value.String()); hint != "" {
			return exitcode.Usagef(hint, "%s holds a string of raftboard invite, which does not belong there", g.sourceOf(name))
		}
	}
	return nil
}

// refuseEmptyChoices refuses an empty --profile or --data-dir. A script with an unset variable passes those, and would otherwise use the
// current profile by accident.
func (g *Globals) refuseEmptyChoices() error {
	switch {
	case g.Typed("profile") && profile.PinnedName(g.Profile) == "":
		return exitcode.Usagef("name a profile of raftboard profile list, or none", "--profile is empty")
	case g.dataDirFlag != nil && g.dataDirFlag.Changed && g.DataDir == "":
		return exitcode.Usagef("name the node's directory, or leave --data-dir out", "--data-dir is empty")
	}
	return nil
}

// StringHint names the command that takes the join or login string among the texts. It is "" if they have none.
func StringHint(texts ...string) string {
	switch all := strings.Join(texts, " "); {
	case strings.Contains(all, "rbjoin_"):
		return "a join string is for raftboard serve --join STRING"
	case strings.Contains(all, "rblogin_"):
		return "a login string is for raftboard login STRING"
	}
	return ""
}
