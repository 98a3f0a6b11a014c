package server

import (
	"cmp"
	"errors"
	"net"
	"strings"

	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/internal/hint"
	"raftboard/internal/lazyregexp"
	"raftboard/internal/platform"
	"raftboard/node"
)

// refuseNetwork refuses addresses other than loopback, before dev tries any port. The node would refuse them
// too, but its hint would be meant for serve.
func refuseNetwork(flags *pflag.FlagSet) error {
	for _, name := range []string{"grpc-addr", "http-addr", "admin-addr"} {
		addr := flags.Lookup(name).Value.String()
		host, _, err := net.SplitHostPort(addr)
		if err == nil && host != "localhost" && !net.ParseIP(host).IsLoopback() {
			return exitcode.Usagef("for other machines, start a node with TLS and tokens: "+serveInit(flags),
				"--%s: %s is not a loopback address, and dev asks nobody for credentials", name, addr)
		}
	}
	return nil
}

// serveInit is the command for a node like the one that dev was asked for.
func serveInit(flags *pflag.FlagSet) string {
	// Only root may create the default directory of serve.
	command := "raftboard serve --init --data-dir " + hint.Quote(cmp.Or(flags.Lookup("data-dir").Value.String(), "./raftboard-data"))
	for _, name := range []string{"grpc-addr", "http-addr", "admin-addr", "attachments", "memory", "max-feature-level"} {
		if f := flags.Lookup(name); f.Value.String() != f.DefValue {
			command += " --" + name + " " + hint.Quote(f.Value.String())
		}
	}
	hosts, _ := flags.GetStringSlice("http-host")
	for _, host := range hosts {
		command += " --http-host " + hint.Quote(host)
	}
	return command
}

var (
	namedFlag    = lazyregexp.New(`--([a-z][a-z-]*)`)            // constant: a flag in a hint
	namedCommand = lazyregexp.New("`raftboard [^`]*`")           // constant: another command in a hint, with its own flags
	namedServe   = lazyregexp.New(`(raftboard|command) serve\b`) // constant: serve in a hint
)

// hintForDev replaces the hint of a node's error if that hint names a flag that only the command serve has.
func hintForDev(err error, flags *pflag.FlagSet, dataDir string) error {
	failure, is := errors.AsType[*exitcode.Error](err)
	if !is || !namesMissingFlag(failure.Hint, flags) {
		return err
	}
	switch owner := node.StoredName(dataDir); {
	case strings.Contains(failure.Hint, "--advertise"):
		failure.Hint = "give an address on 127.0.0.1"
	case owner != "" && owner != devName:
		failure.Hint = "give dev another --data-dir, or start that node again, with the flags that it had: raftboard serve --data-dir " + hint.Quote(dataDir)
	default:
		failure.Hint = "start dev with an empty --data-dir; the other way needs the command serve: " + failure.Hint
	}
	return err
}

// sayWhereServeRuns adds a caveat on Windows to a hint that recommends the command serve. There, serve refuses to run and recommends
// dev, so the user would go in circles.
func sayWhereServeRuns(err error) error {
	failure, is := errors.AsType[*exitcode.Error](err)
	if is && !platform.SyncsDirectories && namedServe.MatchString(failure.Hint) {
		failure.Hint = "serve runs only on Linux, macOS or WSL; " + failure.Hint
	}
	return err
}

func namesMissingFlag(text string, flags *pflag.FlagSet) bool {
	for _, m := range namedFlag.FindAllStringSubmatch(namedCommand.ReplaceAllString(text, ""), -1) {
		if flags.Lookup(m[1]) == nil {
			return true
		}
	}
	return false
}
