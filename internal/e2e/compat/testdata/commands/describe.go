// Package main gets this file as an overlay in cmd/raftboard, and then lists its commands, flags and exit codes.
package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
)

// With this file in its main package, raftboard prints one line for each fact that a script may rely on.
func init() {
	describeCommand(newApp().root())
	for code, name := range boardpb.Code_name {
		fmt.Println(name, "exits with", exitcode.OfCode(boardpb.Code(code)))
	}
	for outcome, name := range boardpb.Outcome_name {
		fmt.Println(name, "exits with", exitcode.OfOutcome(boardpb.Outcome(outcome)))
	}
	os.Exit(0)
}

func describeCommand(cmd *cobra.Command) {
	path := cmd.CommandPath()
	fmt.Println(path, "is a command")
	for _, alias := range cmd.Aliases {
		fmt.Println(path, "has the alias", alias)
	}
	describeFlag := func(f *pflag.Flag) {
		fmt.Printf("%s has the flag --%s of type %s\n", path, f.Name, f.Value.Type())
		if f.Value.Type() == "stringArray" { // it takes any one text as a flag of that type does
			fmt.Printf("%s has the flag --%s of type string\n", path, f.Name)
		}
		if f.Shorthand != "" {
			fmt.Printf("%s takes -%s for --%s\n", path, f.Shorthand, f.Name)
		}
		if f.NoOptDefVal != "" {
			fmt.Printf("%s takes --%s without a value\n", path, f.Name)
		}
	}
	cmd.LocalFlags().VisitAll(describeFlag)
	cmd.InheritedFlags().VisitAll(describeFlag)
	for _, below := range cmd.Commands() {
		describeCommand(below)
	}
}
