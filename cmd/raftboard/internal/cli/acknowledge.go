package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// acknowledges tells whether a command line prints nothing but the news that its write has happened. A test goes through all
// commands, so a new one must be listed here, or there as one that prints data.
func acknowledges(cmd *cobra.Command, args []string) bool {
	given := cmd.Flags().Changed
	if isDryRun, _ := cmd.Flags().GetBool("dry-run"); isDryRun { // false if there is no such flag
		return false
	}
	switch strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ") {
	case "set", "append", "delete", "erase", "txn", "invalidate",
		"post", "cancel", "retry", "edit", "accept", "purge", "work", "complete", "fail", "release", "heartbeat", "progress",
		"loop keepalive", "loop close", "lock", "unlock", "login", "logout", "profile use",
		"queue pause", "queue resume", "queue limit", "queue open", "queue finish",
		"trigger add", "trigger pause", "trigger resume", "trigger remove",
		"transcript post", "transcript accept", "transcript archive",
		"files create", "files str-replace", "files insert", "files append", "files delete", "files rename",
		"phase define", "phase renew", "phase unlock", "phase write", "phase complete", "phase reopen", "phase resolve", "phase settle",
		"member start", "member end", "execution begin",
		"board create", "board compact", "board snapshot", "board import", "board stop", "board close", "board fork", "board delete",
		"node add", "node remove", "node promote", "node demote", "node step-down", "token revoke",
		"cert ca", "cert issue", "cert ensure", "snapshot save", "snapshot restore", "log convert":
		return true
	case "answer", "node settings": // without arguments, they list
		return len(args) > 0
	case "board settings":
		return len(args) > 0 || given("schema") || given("remove")
	case "transcript digest":
		return len(args) > 0 || given("file")
	case "transcript state":
		return slices.ContainsFunc([]string{"drop", "present", "import"}, given)
	case "landing":
		return slices.ContainsFunc([]string{"resume", "forget", "mark-done", "accept-dropped"}, given)
	case "phase audit", "phase export": // with --to, they say that the file was saved
		return given("to")
	case "send": // it prints the answer for which it waits
		return !given("wait")
	}
	return false
}

// inJob tells whether work or run has started this process. RAFTBOARD_KEY cannot tell, because a job may empty it for one write.
func inJob() bool { return Getenv("RAFTBOARD_DEPTH") != "" }

// AsJob adds to the environment of a command whose stdout becomes a value, so that its writes acknowledge on stderr as in a job.
func AsJob(env []string) []string {
	if inJob() {
		return env
	}
	return append(env, "RAFTBOARD_DEPTH=0")
}

// keepOutOfResult sends an acknowledgement to stderr inside a job, whose stdout becomes its result. Only a -o on the command line
// asks for stdout, because the job may have inherited RAFTBOARD_OUTPUT from its worker.
func (con *Console) keepOutOfResult(cmd *cobra.Command, args []string) {
	if inJob() && !con.g.typed["output"] && acknowledges(cmd, args) {
		con.Out.Out, con.Out.Terminal = con.Stderr, con.StderrTerminal
	}
}
