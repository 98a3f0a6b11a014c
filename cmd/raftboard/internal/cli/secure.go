package cli

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"raftboard/client/profile"
	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/certs"
)

// Secure returns the function that gives the TLS configuration for a connection to a node, or nil for plaintext. That function checks
// the certificate files for changes at every new connection.
func (g *Globals) Secure() (func() (*tls.Config, error), error) {
	if g.TLS == (certs.Paths{}) && g.serverName == "" {
		return nil, nil
	}
	if (g.TLS.Cert == "") != (g.TLS.Key == "") {
		return nil, exitcode.Usagef("--cert me.crt --key me.key", "--cert and --key belong together: a certificate and its key")
	}
	files, err := certs.OpenClient(g.TLS)
	if err != nil {
		return nil, exitcode.Usagef(g.certHint(err), "%v", err)
	}
	if g.login.caOwner == nil {
		return files.Fresh(g.serverName), nil
	}
	// caOwner is the saved login to which the CA file belongs.
	secure, err := g.login.caOwner.FollowTLS(files.Fresh(g.serverName))
	if err != nil {
		return nil, ProfileError(err)
	}
	return secure, nil
}

// certHint is the hint for a certificate's file that cannot be loaded. For a missing file it names the flag and the
// variable, and for any other the command that shows its content.
func (g *Globals) certHint(err error) string {
	var missing *fs.PathError
	if !errors.As(err, &missing) || !errors.Is(err, fs.ErrNotExist) {
		return "raftboard cert show FILE"
	}
	named := "--cacert or RAFTBOARD_CACERT"
	switch missing.Path {
	case g.TLS.Cert:
		named = "--cert or RAFTBOARD_CERT"
	case g.TLS.Key:
		named = "--key or RAFTBOARD_KEY_FILE"
	}
	return named + " names it, relative to the current directory"
}

// LongCertificateWarning is the warning for a node's certificate that lasts too long for Apple's systems, or "".
func LongCertificateWarning(flag string, ttl, backdated time.Duration) string {
	longest := 824*24*time.Hour - backdated // every certificate begins a few minutes early
	if ttl <= longest {
		return ""
	}
	return fmt.Sprintf("macOS and iOS refuse a server's certificate that is valid for over 825 days, so Safari may not open the dashboard; give %s %.0fh or less",
		flag, longest.Hours())
}

// SecureEnv passes the TLS settings and the credential on to a child. Its paths are absolute, because the child may
// change its directory.
func (g *Globals) SecureEnv() []string {
	return []string{"RAFTBOARD_CACERT=" + FromRoot(g.TLS.CA), "RAFTBOARD_CERT=" + FromRoot(g.TLS.Cert), "RAFTBOARD_KEY_FILE=" + FromRoot(g.TLS.Key),
		"RAFTBOARD_SERVER_NAME=" + g.serverName, "RAFTBOARD_TOKEN=" + g.Token, "RAFTBOARD_TOKEN_FILE=" + FromRoot(g.TokenFile)}
}

// FromRoot makes a path absolute. It leaves "" as it is.
func FromRoot(path string) string {
	if path == "" {
		return ""
	}
	if whole, err := filepath.Abs(path); err == nil {
		return whole
	}
	return path
}

// checkToken refuses, before any node is asked, a text that is no token, and a token file that is missing or empty. A
// failed "token create > FILE" leaves an empty one.
func (g *Globals) checkToken(con *Console) error {
	if g.TokenFile == "" {
		if g.Token != "" && !isToken(g.Token) {
			hint := "--token-file my.token"
			if !g.Typed("token") {
				hint += "; to use a saved login instead, unset RAFTBOARD_TOKEN"
			}
			return exitcode.Usagef(hint, "%s holds no token (rbt_…)", g.sourceOf("token"))
		}
		return nil
	}
	text, err := profile.ReadTokenFile(g.TokenFile)
	if err != nil {
		return exitcode.Usagef("--token-file my.token", "%v", err)
	}
	if text == "" {
		return exitcode.Usagef(con.Hint("{token-create} > {word $file}", g.TokenFile), "the token file %s is empty", g.TokenFile)
	}
	if hint := StringHint(text); hint != "" {
		return exitcode.Usagef(hint, "%s holds a string of raftboard invite, not a token", g.TokenFile)
	}
	if !isToken(text) {
		return exitcode.Usagef(con.Hint("{token-create} > my.token"), "%s holds no token (rbt_…)", g.TokenFile)
	}
	return nil
}

// isToken tells a token from other text, which might not even go into a header.
func isToken(text string) bool {
	_, _, ok := transport.SplitToken(text)
	return ok && !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' })
}

// ValidCredentials lists the saved credentials that were not revoked and would not have expired by now, each with the
// time that it has left. It leaves out join strings, which were made for the machines of another time or cluster.
func ValidCredentials(saved *boardpb.ClusterRecord) (valid []*boardpb.CredentialPut) {
	now := saved.GetTMs() + max(0, time.Now().UnixMilli()-saved.GetWallMs())
	for _, c := range saved.GetCredentials() {
		expired := c.ExpiresTMs != 0 && c.ExpiresTMs <= now
		if c.RevokedBy == "" && !c.AdmitsNodes && !expired {
			valid = append(valid, &boardpb.CredentialPut{Credential: c, TtlMs: max(0, c.ExpiresTMs-now)})
		}
	}
	return valid
}
