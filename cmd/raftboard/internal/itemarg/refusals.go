package itemarg

import (
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// With -I, a worker puts an item's input in place of a placeholder argument, such as {}. This file refuses the commands in which that
// would fail or could run the input as code, and suggests a command that works.

const (
	// Blank stands for the user's own code in a suggested command. It cannot run, on purpose: an example that ran unchanged would
	// complete items without doing their work.
	Blank = "YOUR_CODE"
	// FillIn is the advice that goes with an example.
	FillIn = "write your own code in place of " + Blank
)

// HasBlank tells that an example was pasted unchanged.
func (c Command) HasBlank() bool {
	return c.Placeholder != "" && strings.Contains(strings.Join(c.Argv, " "), Blank)
}

// Mistake says what is wrong with a command, and what to run instead.
type Mistake struct {
	Cause  string
	Advice string // the words that lead to Fix
	Fix    Command
	Stdin  bool // Fix reads the input on standard input

	IsExample bool // Fix has Blank in place of the caller's own code, which could not be rewritten
}

// Refusal returns why the command cannot be used with -I, or nil. path is the file that its program resolves to, if that is known.
func (c Command) Refusal(path string) *Mistake {
	if c.Placeholder == "" {
		return nil
	}
	m := c.firstRefusal(path)
	if m != nil && !m.Stdin {
		// If the fix would itself be refused, suggest the fix for that, so that the user needs only one more try.
		if next := m.Fix.firstRefusal(""); next != nil {
			next.Cause, next.IsExample = m.Cause, next.IsExample || m.IsExample
			return next
		}
	}
	return m
}

func (c Command) firstRefusal(path string) *Mistake {
	program := programOf(c.Argv)
	// path is the file of c.Argv[0]. Behind a wrapper such as sudo, the program comes later, and only its name is known.
	isResolved := program == 0 && path != ""
	if isBatchFile(path) || !isResolved && isBatchFile(c.Argv[program]) {
		return c.readStdin("-I cannot serve a .cmd or .bat program, because Windows would run parts of the input as commands")
	}
	if !c.mentions(c.Argv...) {
		return &Mistake{Cause: fmt.Sprintf("-I replaces the argument %s, but the command has none", c.Placeholder),
			Advice: "put it where the input belongs", Fix: c.withInput()}
	}
	if c.mentions(c.Argv[program]) {
		return c.showExample("the program", c.with([]string{Blank, c.Placeholder}))
	}
	if name, from := joinedFrom(c.Argv); c.mentions(c.Argv[from:]...) {
		return c.refuseJoined(name, from)
	}
	if s, found := c.scriptWithInput(); found {
		return c.refuseScript(s)
	}
	for _, word := range c.Argv {
		if word != c.Placeholder && c.mentions(word) {
			return c.refusePart(word)
		}
	}
	if s, is := c.shellCode(); is && slices.Equal(c.Argv[s.at+1:], []string{c.Placeholder}) && readsFirstArgument(c.Argv[s.at]) {
		return &Mistake{Cause: "the script's $1 would be empty, because the first argument after a script becomes $0",
			Advice: "put a name before it", Fix: c.with(c.Argv[:s.at+1]).withInput()}
	}
	return nil
}

// withInput adds the placeholder as the last argument.
func (c Command) withInput() Command {
	if s, is := c.shellCode(); is && s.at == len(c.Argv)-1 {
		return c.with(c.Argv, []string{"sh", c.Placeholder})
	}
	return c.with(c.Argv, []string{c.Placeholder})
}

// readStdin suggests the same command without the placeholder, so that it reads the input on standard input.
func (c Command) readStdin(cause string) *Mistake {
	arguments := slices.DeleteFunc(slices.Clone(c.Argv[1:]), func(word string) bool { return word == c.Placeholder })
	fix := Command{Argv: slices.Concat(c.Argv[:1], arguments)}
	// Suggest only the word PROGRAM if the placeholder is still part of an argument, or if the arguments go to a shell. A shell that is
	// left without its command would run standard input instead.
	if name, _ := joinedFrom(c.Argv); name != "" || c.mentions(fix.Argv...) {
		fix.Argv = []string{"PROGRAM"}
	}
	return &Mistake{Cause: cause, Advice: "let the program read the input on standard input", Fix: fix, Stdin: true}
}

func (c Command) showExample(place string, example Command) *Mistake {
	return &Mistake{Cause: fmt.Sprintf("%s stands in %s, so whoever posts an item could run any code here", c.Placeholder, place),
		Advice: "pass the input as an argument of its own", Fix: example, IsExample: true}
}

func (c Command) refusePart(word string) *Mistake {
	cause := fmt.Sprintf("-I replaces only whole arguments, and %s is a part of %s", c.Placeholder, Line(word))
	if runtime.GOOS == "windows" { // cmd would interpret the input
		return &Mistake{Cause: cause, Advice: "let a program of yours build the argument", Fix: c.with([]string{Blank, c.Placeholder}), IsExample: true}
	}
	return &Mistake{Cause: cause, Advice: "to put the input there, let a shell build the argument",
		Fix: c.with([]string{"sh", "-c", asScript(c.Argv, c.Placeholder, "1"), "sh", c.Placeholder})}
}

// refuseJoined refuses a program, such as ssh, that joins the arguments c.Argv[from:] into a line for a shell.
func (c Command) refuseJoined(name string, from int) *Mistake {
	m := c.readStdin(name + " hands its arguments to a shell, which could run the input as code")
	if name == "ssh" && !c.mentions(c.Argv[:from]...) {
		code := strings.Join(c.Argv[from:], " ")
		if !passesAsData(code, c.Placeholder) {
			code = Blank + " " + c.Placeholder
			m.IsExample = true
		}
		m.Fix.Argv = append(slices.Clone(c.Argv[:from]), "input=$(cat); "+withVariable(code, c.Placeholder, "input"))
	}
	return m
}

// refuseScript refuses a placeholder inside the script s, which an interpreter would run.
func (c Command) refuseScript(s script) *Mistake {
	m := c.showExample("the script of "+c.Argv[s.program], c.with(c.Argv[:s.program+1], s.example, []string{c.Placeholder}))
	code := c.Argv[s.at]
	switch {
	case s.example == nil:
		m.Fix = c.with([]string{Blank, c.Placeholder})
	case s.shell && s.isCode && passesAsData(code, c.Placeholder):
		m.Advice = "pass the input as an argument of the script"
		m.Fix = c.withInput()
		m.IsExample = false
		// The input is now the last argument. The shell numbers the arguments after the script from $0.
		inputNumber := len(m.Fix.Argv) - s.at - 2
		m.Fix.Argv[s.at] = withVariable(code, c.Placeholder, strconv.Itoa(inputNumber))
	}
	return m
}
