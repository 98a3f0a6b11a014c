package cli

import (
	"os"

	"raftboard/client/profile"
	"raftboard/client/worker/joblog"
)

// Mask hides the secrets of this process. It reads the token's file each time, because that may be replaced while a worker runs.
func (g *Globals) Mask(text string) string {
	var token string
	if info, err := os.Stat(g.TokenFile); err == nil && info.Mode().IsRegular() { // a pipe can be read only once
		// The error is ignored: if the file cannot be read, this process's children have no token that they could print.
		token, _ = profile.ReadTokenFile(g.TokenFile)
	}
	return joblog.FindSecrets(os.Environ(), g.Token, token).Mask(text)
}
