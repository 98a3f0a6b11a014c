package manual

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/internal/lazyregexp"
)

const (
	pageWidth = 140 // columns
	sharedBy  = 4   // a flag that means the same in this many commands is explained once
)

// reference is the Markdown page while it is being written.
type reference struct {
	strings.Builder
	uses map[flagHelp]int // how many commands have each flag
}

// Reference is the help of every command as one Markdown page.
func Reference(root *cobra.Command) string {
	r := &reference{uses: map[flagHelp]int{}}
	r.WriteString("# Commands\n\n`raftboard docs` writes this page from the help texts, so do not edit it. " +
		"The examples assume a new `raftboard dev`.\n\n| To do this | use |\n|---|---|\n")
	var commands []*cobra.Command
	for _, s := range sections(root) {
		fmt.Fprintf(&r.Builder, "| %s | %s |\n", s.title, links(s.commands))
		for _, c := range s.commands {
			commands = append(append(commands, c), cli.Subcommands(c)...)
		}
	}
	var shared []flagHelp
	for _, c := range commands {
		for _, f := range describeFlags(c.NonInheritedFlags()) {
			r.uses[f]++
			if r.uses[f] == sharedBy {
				shared = append(shared, f)
			}
		}
	}
	slices.SortFunc(shared, func(a, b flagHelp) int { return strings.Compare(a.usage, b.usage) })
	fmt.Fprintf(&r.Builder, "\n%s\n\n## Global flags\nA flag wins over its variable.\n", prose(root.Long))
	r.flags(describeFlags(root.PersistentFlags()))
	r.WriteString("\n## Shared flags\nA command's section names those of these flags that it takes.\n")
	r.flags(shared)
	for _, c := range commands {
		r.command(c)
	}
	return r.String()
}

func (r *reference) command(c *cobra.Command) {
	heading, text := "##", c.Short+". "+c.Long
	if c.Parent().HasParent() {
		heading = "###"
	}
	if strings.HasPrefix(c.Long, " ") {
		text = c.Short + ".\n" + c.Long
	}
	if c.Use != c.Name() {
		text = "`" + strings.TrimSuffix(c.UseLine(), " [flags]") + "`: " + text
	}
	fmt.Fprintf(&r.Builder, "\n%s %s\n%s\n", heading, c.CommandPath(), prose(text))
	if below := cli.Subcommands(c); len(below) > 0 {
		fmt.Fprintf(&r.Builder, "%s\n", fill("Commands: "+links(below)+".", pageWidth))
	}
	var own []flagHelp
	var shared []string
	for _, f := range describeFlags(c.NonInheritedFlags()) {
		if r.uses[f] >= sharedBy {
			shared = append(shared, "`"+strings.Fields(f.usage)[0]+"`")
		} else {
			own = append(own, f)
		}
	}
	r.flags(own)
	if len(shared) > 0 {
		fmt.Fprintf(&r.Builder, "- [Shared](#shared-flags): %s\n", strings.Join(shared, ", "))
	}
	fmt.Fprintf(&r.Builder, "```sh\n%s\n```\n", c.Example)
}

func (r *reference) flags(flags []flagHelp) {
	for _, f := range flags {
		fmt.Fprintf(&r.Builder, "- %s\n", indent(fill(markdown("`"+f.usage+"`: "+f.text), pageWidth-2), "  ")[2:])
	}
}

func links(commands []*cobra.Command) string {
	var all []string
	for _, c := range commands {
		all = append(all, fmt.Sprintf("[%s](#%s)", c.Name(), strings.ReplaceAll(c.CommandPath(), " ", "-")))
	}
	return strings.Join(all, ", ")
}

// Each pattern is a constant: indented matches a run of indented lines. literal matches what must be shown as code: text in backticks, a
// quoted command, or a word that Markdown would take for markup.
var (
	indented = lazyregexp.New(`(?m)\n*((?:^  .*\n?)+)\n*`)
	literal  = lazyregexp.New("`[^`]*`" + `|"raftboard [^"]*"|[^\s(]*(?:[*>]|\[\$)[^\s,;)]*`)
)

// prose turns a command's description into Markdown.
func prose(text string) string {
	var out []string
	blocks := indented.FindAllStringSubmatch(text, -1)
	for i, paragraphs := range indented.Split(text, -1) {
		out = append(out, fill(markdown(paragraphs), pageWidth))
		if i < len(blocks) {
			out = append(out, "```\n"+strings.TrimRight(blocks[i][1], "\n")+"\n```")
		}
	}
	return strings.TrimSpace(strings.Join(out, "\n"))
}

func markdown(text string) string {
	return literal.ReplaceAllStringFunc(text, func(code string) string {
		if strings.HasPrefix(code, "[$") {
			return "[`" + strings.Trim(code, "[]") + "`]"
		}
		return "`" + strings.Trim(code, "`\"") + "`"
	})
}
