package work

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
)

func declareScope(flags *pflag.FlagSet, scope *[]string) {
	flags.StringArrayVar(scope, "scope", nil,
		"give CMD a token for only its item's group of PATTERN and this `pattern`, such as 'findings/{group}/**'; repeat it for several")
}

func checkScopeFlags(flags *pflag.FlagSet) error {
	switch {
	case !flags.Changed("scope"):
	case flags.Changed("batch"):
		return exitcode.Usagef("leave out --batch; --jobs runs several items at once, each with its own token", "a batch may have items of several groups, so it cannot have a --scope")
	case flags.Changed("git"):
		return exitcode.Usagef("leave out --scope, and give each group a repository and a worker with a token for its keys", "with --git, all jobs share one repository, which --scope cannot confine")
	}
	return nil
}

// confine replaces the worker's credential in a command's environment with that of its job. RAFTBOARD_PROFILE is none there already,
// so that no client falls back on a saved login.
func confine(ctx context.Context, lease *client.Lease, env []string) ([]string, error) {
	token, err := lease.Token(ctx)
	if err != nil {
		return nil, err
	}
	// The job has the worker's name through its token. It must not state that name, let alone roles behind it.
	name, _, _ := strings.Cut(valueIn(env, "RAFTBOARD_AS"), ":")
	// The empty variables tell raftboard mcp to ignore the flags in its host's configuration.
	return append(without(env, "RAFTBOARD_LOGIN", "RAFTBOARD_JOIN", "RAFTBOARD_DATA_DIR"), "RAFTBOARD_TOKEN="+token,
		"RAFTBOARD_TOKEN_FILE=", "RAFTBOARD_CERT=", "RAFTBOARD_KEY_FILE=", "RAFTBOARD_AS="+name, "RAFTBOARD_AS_IMPLIED="+name), nil
}

// valueIn returns a variable as a command gets it: the last entry wins.
func valueIn(env []string, name string) string {
	for _, entry := range slices.Backward(env) {
		if value, found := strings.CutPrefix(entry, name+"="); found {
			return value
		}
	}
	return ""
}
