package work

import (
	"os"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/internal/secrets"
)

const noLogsUsage = "keep no log of CMD's output on the board"

// logOf sends a command's output to the log of an attempt.
func (a *app) logOf(held *client.Lease, show func(lines string)) job.Log {
	return job.Log{Show: show, Mask: a.mask}
}

// mask reads the token's file each time, because that may be replaced while a worker runs.
func (a *app) mask(text string) string {
	token, _ := os.ReadFile(a.g.TokenFile) // without the file, the commands have no token to print
	return secrets.Find(os.Environ(), a.g.Token, string(token)).Mask(text)
}
