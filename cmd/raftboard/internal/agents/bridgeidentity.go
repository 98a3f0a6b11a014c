package agents

import (
	"crypto/rand"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/gateway/lease"
	"raftboard/internal/hint"
)

// This file decides whom the bridge acts as. The bridge is "raftboard mcp", which an agent's host starts as its MCP server.

// adoptItem returns the lease of the worker that started the agent, or nil if there is none. With a lease, it lets the
// worker's variables win over the flags, because one configuration serves agents with and without a worker, and
// only the worker's name on the worker's board can use that lease.
func (a *app) adoptItem(fs *pflag.FlagSet) (*lease.Handle, error) {
	text := cli.Getenv("RAFTBOARD_LEASE")
	if text == "" {
		return nil, nil
	}
	item, err := lease.Parse(text)
	if err != nil {
		return nil, exitcode.Usagef(hint.Local.Reword("unset RAFTBOARD_LEASE, which only a worker should set"), "RAFTBOARD_LEASE holds no lease")
	}
	identity := []string{"as", "token", "token-file", "cert", "key"}
	hasCredential := cli.Getenv("RAFTBOARD_TOKEN")+cli.Getenv("RAFTBOARD_TOKEN_FILE")+cli.Getenv("RAFTBOARD_CERT") != ""
	for _, name := range append(identity, "board", "cacert", "server-name", "profile") {
		f := fs.Lookup(name)
		_, passed := os.LookupEnv(cli.VariableOf(f))
		value := cli.Getenv(cli.VariableOf(f))
		// The worker passes an empty variable to clear a flag. Only --board is never cleared.
		workerSetsIt := value != "" || passed && name != "board"
		// A host may drop empty variables. So if the worker has a credential, an identity flag without a variable is cleared too.
		// Parts of two identities are then never mixed.
		if workerSetsIt || hasCredential && slices.Contains(identity, name) {
			if err := f.Value.Set(value); err != nil {
				return nil, err
			}
		}
	}
	if list := strings.ReplaceAll(cli.Getenv("RAFTBOARD_ENDPOINTS"), " ", ""); list != "" {
		a.g.Endpoints = strings.Split(list, ",")
	}
	return &item, nil
}

// sessionName makes a name for one session of a user, such as ann-k3x7q. A view hides what was written under the caller's own name,
// so sessions that share a configuration need different names to see each other's writes, and to get their own messages.
func sessionName(user string) string {
	const longestName, random = 48, 5
	return user[:min(len(user), longestName-random-1)] + "-" + strings.ToLower(rand.Text()[:random])
}
