package access

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client/profile"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	"raftboard/internal/hint"
)

func (a *app) profileCommand() *cobra.Command {
	return cli.Noun(cli.Verb{Use: "profile", Short: "List the saved logins, and switch between them",
		Long: `Commands use the profile of --profile or RAFTBOARD_PROFILE, or else the current one. The name none means no
profile. Flags and variables win over a profile, setting by setting.`,
		Example: `raftboard profile list
raftboard profile use staging`},
		cli.Leaf(cli.Verb{Use: "list", Short: "List the profiles, and mark the current one",
			Example: `raftboard profile list`, Args: cobra.NoArgs, Run: a.list}),
		a.completingNames(cli.Leaf(cli.Verb{Use: "use NAME", Short: "Make a profile the current one, or none",
			Example: "raftboard profile use staging\nraftboard profile use none", Args: cobra.ExactArgs(1), Run: a.use})),
		a.completingNames(cli.Leaf(cli.Verb{Use: "show [NAME]", Short: "Show a profile's addresses and files, but not its token",
			Example: "raftboard profile show\nraftboard profile show -o 'template={{.cacert}}'", Args: cobra.MaximumNArgs(1), Run: a.show})))
}

func (a *app) logoutCommand() *cobra.Command {
	return a.completingNames(cli.Leaf(cli.Verb{Use: "logout [NAME]", Short: "Delete a profile from this machine",
		Long: `Without NAME, logout deletes the profile in use. Its token stays valid, because other machines may have logged in
with the same string; an operator ends it with "raftboard token revoke".`,
		Example: "raftboard logout\nraftboard logout staging", Args: cobra.MaximumNArgs(1), Run: a.logout}))
}

func (a *app) completingNames(c *cobra.Command) *cobra.Command {
	c.ValidArgsFunction = CompleteProfiles
	return c
}

// CompleteProfiles offers the names of the profiles.
func CompleteProfiles(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	names, _ := profile.UserStore().Names() // a shell's completion cannot show an error
	return names, cobra.ShellCompDirectiveNoFileComp
}

// meant returns the name of the profile that a command is about: its argument, or else the profile in use.
func (a *app) meant(args []string) (string, error) {
	if len(args) > 0 && args[0] == "" { // an unset variable of a script must not mean the current profile
		return "", exitcode.Usagef("raftboard profile list", "the profile's name is empty")
	}
	name, err := a.store.Selected(cmp.Or(cli.First(args), a.g.Profile))
	if err != nil {
		return "", cli.ProfileError(err)
	}
	if name == "" {
		return "", &exitcode.Error{Status: exitcode.NotFound, Msg: "no profile is in use", Hint: "raftboard profile list shows those that you have"}
	}
	return name, nil
}

// refused gives a missing profile the status of other things that are not found.
func refused(err error) error {
	if errors.Is(err, profile.ErrMissing) {
		return &exitcode.Error{Status: exitcode.NotFound, Msg: err.Error(), Hint: "raftboard profile list"}
	}
	return cli.ProfileError(err)
}

func profileObject(p profile.Profile, current bool) render.Object {
	return render.Obj("name", p.Name, "current", current, "cluster", p.Cluster, "cluster_id", p.ClusterID, "principal", p.Principal,
		"endpoints", append([]string{}, p.Endpoints...), "urls", append([]string{}, p.URLs...), "cacert", p.CAFile(), "token_file", p.TokenFile())
}

func (a *app) list(context.Context, []string) error {
	names, err := a.store.Names()
	if err != nil {
		return err
	}
	current, err := a.store.Current()
	if err != nil {
		a.console.Warn("warning: %v", err)
	}
	view := render.View{Names: names, Lines: []render.Object{},
		Table: &render.Table{Columns: render.Cols("NAME", "CURRENT", "CLUSTER", "PRINCIPAL", "ENDPOINTS")}}
	for _, name := range names {
		p, err := a.store.Open(name)
		object := profileObject(p, name == current)
		if err != nil {
			object.Add("error", err.Error())
			a.console.Warn("warning: %v", err)
		}
		view.Lines = append(view.Lines, object)
		view.Table.Row(name, map[bool]string{true: "yes"}[name == current], cmp.Or(p.Cluster, p.ClusterID), p.Principal, strings.Join(p.Endpoints, ","))
	}
	view.Object = render.Obj("profiles", view.Lines)
	if len(names) == 0 {
		a.console.Warn("you have no profile; raftboard login saves one")
	}
	a.warnOfOtherProfile(cmp.Or(current, profile.None))
	return a.console.Out.Print(view)
}

func (a *app) use(_ context.Context, args []string) error {
	name := args[0]
	if err := a.store.Use(name); err != nil {
		return refused(err)
	}
	view := render.View{Object: render.Obj("name", name), Names: args, Text: "no profile is current"}
	if p, err := a.store.Read(name); err == nil {
		view.Object, view.Text = profileObject(p, true), "the current profile is "+name+": "+describe(p)
		a.warnOfVariables(p)
	} else {
		a.warnOfOtherProfile(name)
	}
	return a.console.Out.Print(view)
}

func (a *app) show(_ context.Context, args []string) error {
	name, err := a.meant(args)
	if err != nil {
		return err
	}
	p, err := a.store.Open(name)
	if err != nil {
		return refused(err)
	}
	current, _ := a.store.Current() // a profile can be shown even if it is unknown which one is current
	id, _ := p.TokenID()            // Open has checked the token
	object := profileObject(p, name == current)
	object.Add("credential", id)
	table := &render.Table{Columns: render.Cols("SETTING", "VALUE")}
	for _, row := range [][2]string{{"name", name}, {"cluster", cmp.Or(p.Cluster, p.ClusterID)}, {"principal", p.Principal}, {"credential", id},
		{"endpoints", strings.Join(p.Endpoints, ",")}, {"urls", strings.Join(p.URLs, ",")}, {"cacert", p.CAFile()}, {"token_file", p.TokenFile()}} {
		table.Row(row[0], row[1])
	}
	if winners := a.g.WinningVariables(); len(winners) > 0 {
		a.console.Warn("warning: %s", cli.Overruled(name, winners))
	}
	return a.console.Out.Print(render.View{Object: object, Names: []string{name}, Table: table})
}

func (a *app) logout(_ context.Context, args []string) error {
	name, err := a.meant(args)
	if err != nil {
		return err
	}
	id := ""
	if p, _ := a.store.Read(name); p.Dir != "" { // a damaged profile can be deleted too
		id, _ = p.TokenID()
	}
	if err := a.store.Remove(name); err != nil {
		return refused(err)
	}
	if err := a.console.Out.Print(render.View{Object: render.Obj("name", name, "credential", id), Names: []string{name},
		Text: "deleted the profile " + name}); err != nil {
		return err
	}
	a.console.Warn("Its token stays valid. To end it on every machine, an operator runs: raftboard token revoke %s", cmp.Or(id, "ID"))
	others, _ := a.store.Names() // errors are ignored here, because only advice depends on these reads
	if current, _ := a.store.Current(); current == "" && len(others) > 0 {
		a.console.Warn("No profile is current now; raftboard profile use NAME chooses one of %s", strings.Join(others, ", "))
	}
	return nil
}

// warnOfVariables says what keeps later commands from using the current profile as it is.
func (a *app) warnOfVariables(current profile.Profile) {
	a.warnOfOtherProfile(current.Name)
	winners := a.g.WinningVariables()
	if url := cli.Getenv("RAFTBOARD_URL"); url != "" && len(current.URLs) > 0 && !slices.Contains(current.URLs, strings.Split(url, ",")[0]) {
		winners = append(winners, "RAFTBOARD_URL")
	}
	if a.g.As != "" && a.g.AsName() != current.Principal {
		winners = append(winners, "RAFTBOARD_AS")
	}
	if len(winners) > 0 {
		a.console.Warn("warning: %s", cli.Overruled(current.Name, winners))
	}
}

func (a *app) warnOfOtherProfile(current string) {
	if named := cli.Getenv(profile.Variable); named != "" && named != current {
		a.console.Warn("warning: %s=%s wins over the current profile; run: %s", profile.Variable, named, hint.Local.Unset(profile.Variable))
	}
}
