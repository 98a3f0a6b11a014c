package main

import (
	"crypto/tls"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/internal/nextstep"
	"raftboard/internal/tokenfile"
	"raftboard/transport"
	"raftboard/transport/certs"
)

// secure is how connections to nodes are secured; nil is plaintext. The files are looked at again
// for every new connection.
func (g *globals) secure() (func() (*tls.Config, error), error) {
	if g.tls == (certs.Paths{}) && g.serverName == "" {
		return nil, nil
	}
	if (g.tls.Cert == "") != (g.tls.Key == "") {
		return nil, exitcode.Usagef("--cert me.crt --key me.key", "--cert and --key belong together: a certificate and its key")
	}
	files, err := certs.OpenClient(g.tls)
	if err != nil {
		return nil, exitcode.Usagef(g.certHint(err), "%v", err)
	}
	return files.Fresh(g.serverName), nil
}

// certHint says where the name of a missing file comes from, and of another how to look into it.
func (g *globals) certHint(err error) string {
	var missing *fs.PathError
	if !errors.As(err, &missing) || !errors.Is(err, fs.ErrNotExist) {
		return "raftboard cert show FILE"
	}
	named := "--cacert or RAFTBOARD_CACERT"
	switch missing.Path {
	case g.tls.Cert:
		named = "--cert or RAFTBOARD_CERT"
	case g.tls.Key:
		named = "--key or RAFTBOARD_KEY_FILE"
	}
	return named + " names it, relative to the current directory"
}

// secureEnv says the same to the commands of a child, wherever it goes.
func (g *globals) secureEnv() []string {
	return []string{"RAFTBOARD_CACERT=" + fromRoot(g.tls.CA), "RAFTBOARD_CERT=" + fromRoot(g.tls.Cert), "RAFTBOARD_KEY_FILE=" + fromRoot(g.tls.Key),
		"RAFTBOARD_SERVER_NAME=" + g.serverName, "RAFTBOARD_TOKEN=" + g.token, "RAFTBOARD_TOKEN_FILE=" + fromRoot(g.tokenFile)}
}

// fromRoot makes a path good in every directory; "" is none.
func fromRoot(path string) string {
	if path == "" {
		return ""
	}
	if whole, err := filepath.Abs(path); err == nil {
		return whole
	}
	return path
}

// checkToken says before any node is asked that a token is none, and that its file is missing, or empty as a
// failed "token create > FILE" leaves it.
func (g *globals) checkToken() error {
	if g.tokenFile == "" {
		if g.token != "" && !isToken(g.token) {
			return exitcode.Usagef("--token-file my.token", "--token holds no token (rbt_…)")
		}
		return nil
	}
	text, err := tokenfile.Read(g.tokenFile)
	if err != nil {
		return exitcode.Usagef("--token-file my.token", "%v", err)
	}
	if text == "" {
		return exitcode.Usagef("raftboard token create NAME > "+nextstep.Quote(g.tokenFile), "the token file %s is empty", g.tokenFile)
	}
	if !isToken(text) {
		return exitcode.Usagef("raftboard token create NAME > my.token", "%s holds no token (rbt_…)", g.tokenFile)
	}
	return nil
}

// isToken tells a token from other text, which might not even go into a header.
func isToken(text string) bool {
	_, _, ok := transport.SplitToken(text)
	return ok && !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' })
}
