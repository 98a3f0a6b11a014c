package itemarg

import (
	"fmt"
	"runtime"
	"slices"
)

// With -I, a worker puts an item's input in place of a placeholder argument, such as {}. This file refuses the commands in which that
// would fail or could run the input as code.

// Mistake says what is wrong with a command, and what to do instead. Advice holds no command that runs as it is, because that would
// complete items without doing their work.
type Mistake struct{ Cause, Advice string }

const readStdin = "use work without -I, and let the program read the input on standard input"

// Refusal returns why the command cannot be used with -I, or nil. path is the file that its program resolves to, if that is known.
func (c Command) Refusal(path string) *Mistake {
	if c.Placeholder == "" {
		return nil
	}
	program := programOf(c.Argv)
	// path is the file of c.Argv[0]. Behind a wrapper such as sudo, the program comes later, and only its name is known.
	isResolved := program == 0 && path != ""
	if isBatchFile(path) || !isResolved && isBatchFile(c.Argv[program]) {
		return &Mistake{"-I cannot serve a .cmd or .bat program, because Windows would run parts of the input as commands", readStdin}
	}
	if !c.mentions(c.Argv...) {
		return &Mistake{fmt.Sprintf("-I replaces the argument %s, but the command has none", c.Placeholder), c.whereInputBelongs()}
	}
	if c.mentions(c.Argv[program]) {
		return c.runsInput("the program", "name a program of yours, and give it "+c.Placeholder+" as an argument")
	}
	if name, from := joinedFrom(c.Argv); c.mentions(c.Argv[from:]...) {
		return &Mistake{name + " hands its arguments to a shell, which could run the input as code", readStdin}
	}
	if s, found := c.scriptWithInput(); found {
		return c.runsInput("the script of "+c.Argv[s.program], s.wayToPass(c.Placeholder))
	}
	for _, word := range c.Argv {
		if word != c.Placeholder && c.mentions(word) {
			return &Mistake{fmt.Sprintf("-I replaces only whole arguments, and %s is a part of %q", c.Placeholder, word),
				byShell(`let a shell build the argument, as in: sh -c 'PROGRAM "out/$1.png"' sh `+c.Placeholder, "let a program of yours build the argument")}
		}
	}
	if s, is := c.shellCode(); is && slices.Equal(c.Argv[s.at+1:], []string{c.Placeholder}) && readsFirstArgument(c.Argv[s.at]) {
		return &Mistake{"the script's $1 would be empty, because the first argument after a script becomes $0", s.wayToPass(c.Placeholder)}
	}
	return nil
}

func (c Command) runsInput(place, advice string) *Mistake {
	return &Mistake{fmt.Sprintf("%s stands in %s, so whoever posts an item could run any code here", c.Placeholder, place), advice}
}

func (c Command) whereInputBelongs() string {
	if s, is := c.shellCode(); is {
		return s.wayToPass(c.Placeholder)
	}
	return "put " + c.Placeholder + " where the input belongs"
}

// wayToPass says how a script gets the input as data.
func (l language) wayToPass(placeholder string) string {
	switch {
	case l.shell:
		return `let the script read "$1", and pass the input after a name, as in: sh -c 'PROGRAM "$1"' sh ` + placeholder
	case l.argument != "":
		return "let the script read " + l.argument + ", and put " + placeholder + " after it, as an argument of its own"
	}
	return "name a program of yours, and give it " + placeholder + " as an argument"
}

// byShell returns the advice to use a shell, but not on Windows, whose cmd cannot put a text in place of a word without interpreting it.
func byShell(advice, onWindows string) string {
	if runtime.GOOS == "windows" {
		return onWindows
	}
	return advice
}
