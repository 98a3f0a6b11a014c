package agents

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"raftboard/client/profile"
	"raftboard/client/worker/workpath"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/gitrepo"
	"raftboard/cmd/raftboard/internal/mcpconfig"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/internal/hint"
)

func (a *app) mergeMCPConfig(ctx context.Context, host mcpconfig.Host, server mcpconfig.Server, o mcpConfigOptions, fileGiven bool) (err error) {
	path, top := o.file, topIfAbove()
	switch {
	case !o.merge:
		return exitcode.Usagef("add --merge", "--file says where --merge writes")
	case fileGiven: // path is already the value of --file
	case o.hook:
		path = filepath.Join(top, mcpconfig.HookFile)
	default:
		if path, err = host.Path(); err != nil {
			return exitcode.Usagef("name it with --file", "cannot find %s: %v", host.File, err)
		}
	}
	tracked, _ := gitrepo.Tracks(ctx, path) // if git fails, keepOutOfGit says so
	if tracked {
		server = a.portable(server, path)
	}
	config, _ := o.config(host, server)
	if err := a.mergeInto(path, config); err != nil {
		return err
	}
	if !tracked {
		a.keepOutOfGit(ctx, path)
	}
	if !fileGiven && o.hook {
		return a.updateSharedHook(filepath.Join(top, mcpconfig.SharedHookFile), server)
	}
	if !fileGiven && top != "" && !filepath.IsAbs(path) {
		a.console.Warn("note: a host that starts at the top of the work tree does not read this file; for that, repeat the command in %s", top)
	}
	return nil
}

// topIfAbove is the top of the work tree if the working directory is below it, and otherwise "".
func topIfAbove() string {
	if _, err := os.Lstat(".git"); err == nil {
		return ""
	}
	top, _ := workpath.Top()
	return top
}

func (a *app) mergeInto(path string, config mcpconfig.Config) error {
	var merged mcpconfig.Merged
	changed, err := userfile.Edit(path, func(text string) (_ string, err error) {
		if merged, err = config.Merge(text); err != nil {
			return "", &exitcode.Error{Status: exitcode.Unacceptable, Msg: fmt.Sprintf("%s was not changed: %v", path, err),
				Hint: "correct the file, or leave --merge out and add what is printed by hand"}
		}
		return merged.Text, nil
	})
	switch {
	case err != nil:
		return err
	case !changed:
		a.console.Warn("%s already has this configuration", path)
	case len(merged.Replaced) > 0:
		a.console.WarnOfLoss("updated %s, and replaced or removed %s", path, strings.Join(merged.Replaced, ", "))
	default:
		a.console.Warn("%s now has this configuration", path)
	}
	a.noteSwitchedOff(path, merged)
	return nil
}

func (a *app) noteSwitchedOff(path string, merged mcpconfig.Merged) {
	if merged.OffBy != "" {
		a.console.Warn("note: %s in %s switches it off; remove that setting to use it", merged.OffBy, path)
	}
}

// updateSharedHook updates a raftboard hook that the project's shared settings already have, so that it does not contradict
// the new hook in the user's own settings. It does not remove the shared hook, because others may rely on it.
func (a *app) updateSharedHook(path string, server mcpconfig.Server) error {
	text, _ := a.console.In.Text(path) // most projects have no such file
	server.WorkTree = ""
	config := mcpconfig.Hooks(server)
	if mcpconfig.MentionsHook(string(text)) {
		return a.mergeInto(path, config)
	}
	if merged, err := config.Merge(string(text)); err == nil {
		a.noteSwitchedOff(path, merged)
	}
	return nil
}

// portable adapts a server's configuration for a file that Git tracks, and that others will therefore use.
// It warns of the parts that still work only for this machine or user.
func (a *app) portable(server mcpconfig.Server, path string) mcpconfig.Server {
	server.WorkTree = ""
	if len(server.Command) == 0 {
		return server
	}
	// A user who has never logged in has chosen nothing for the others, so they keep their own logins.
	if names, _ := profile.UserStore().Names(); len(names) == 0 && !a.g.Typed("profile") {
		i := slices.Index(server.Command, "--profile")
		server.Command = slices.Concat(server.Command[:i], server.Command[i+2:])
	}
	var personal []string
	if _, err := exec.LookPath(binaryName); err == nil {
		server.Command = slices.Concat([]string{binaryName}, server.Command[1:])
		a.console.Warn("note: Git tracks %s, so it names the command %s, which each host must find on its PATH", path, binaryName)
	} else {
		personal = append(personal, "path to "+binaryName)
	}
	// The range starts at the second word, so server.Command[i] is the word before value.
	for i, value := range server.Command[1:] {
		if flag := server.Command[i]; filepath.IsAbs(value) || flag == "--profile" && value != profile.None {
			personal = append(personal, flag)
		}
	}
	if len(personal) > 0 {
		a.console.Warn("warning: Git tracks %s, and it has your own %s, which others may lack; to keep it to yourself, run git rm --cached %s and repeat this command",
			path, strings.Join(personal, " and "), hint.Quote(path))
	}
	return server
}

func (a *app) keepOutOfGit(ctx context.Context, path string) {
	if list, err := gitrepo.Exclude(ctx, path); err != nil {
		a.console.Warn("warning: %s is for this machine, but could not be excluded from Git (%v); do not commit it", path, err)
	} else if list != "" {
		a.console.Warn("%s is for this machine, so %s now lists it; to share it, run git add -f %s and repeat this command", path, list, hint.Quote(path))
	}
}
