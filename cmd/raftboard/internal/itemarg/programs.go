package itemarg

import (
	"regexp"
	"slices"
	"strings"

	"raftboard/internal/lazyregexp"
)

// This file knows the command lines of common wrappers, such as sudo and env, and of interpreters. With that it finds
// the program that really runs, and the arguments that it would run as code.

// nameOf gives /usr/bin/python3.12 and Python.exe the same name.
func nameOf(program string) string {
	name := strings.ToLower(program[strings.LastIndexAny(program, `/\`)+1:])
	return strings.TrimRight(strings.TrimSuffix(name, ".exe"), "0123456789.")
}

func oneOf(word, list string) bool { return slices.Contains(strings.Fields(list), word) }

// syntax says where a program's own arguments end.
type syntax struct {
	short    string // the letters of the options that take a value
	long     string // the long options that do
	operands int    // how many other arguments come before the command that it starts
}

// constant: the programs that start the command in their arguments.
var wrappers = map[string]syntax{
	"busybox": {},
	"chroot":  {operands: 1},
	"doas":    {short: "uC"},
	"env":     {short: "uCPa", long: "--unset --chdir --argv0"},
	"flock":   {short: "wE", long: "--timeout --wait --conflict-exit-code", operands: 1},
	"ionice":  {short: "cn", long: "--class --classdata"},
	"nice":    {short: "n", long: "--adjustment"},
	"nohup":   {},
	"npx":     {short: "p", long: "--package"},
	"setsid":  {},
	"stdbuf":  {short: "ioe", long: "--input --output --error"},
	"sudo":    {short: "ughpCDRTUrt", long: "--user --group --host --prompt --chdir --chroot --role --type"},
	"taskset": {operands: 1},
	"time":    {short: "fo", long: "--format --output"},
	"timeout": {short: "sk", long: "--signal --kill-after", operands: 1},
	"xargs":   {short: "adEILnPs"},
}

// takesValue tells whether the argument after an option belongs to it. In -uroot, the value is in the option itself.
func (s syntax) takesValue(option string) bool {
	if strings.HasPrefix(option, "--") {
		return oneOf(option, s.long)
	}
	// In a group of short options, the first letter that takes a value must be the last letter.
	return strings.IndexAny(option, s.short) == len(option)-1
}

// commandAfter returns the index of the command that the wrapper at argv[program] starts, or len(argv) if there is none.
func (s syntax) commandAfter(argv []string, program int) int {
	operands := s.operands
	for i := program + 1; i < len(argv); i++ {
		switch {
		case strings.HasPrefix(argv[i], "-"):
			if s.takesValue(argv[i]) {
				i++
			}
		case operands > 0:
			operands--
		// Skip a NAME=VALUE that env or sudo takes before the command.
		case oneOf(nameOf(argv[program]), "env sudo") && assignment.MatchString(argv[i]):
		default:
			return i
		}
	}
	return len(argv)
}

var assignment = lazyregexp.New(`^\w+=`) // constant: of a variable

// programOf returns the index of the program that runs behind all wrappers.
func programOf(argv []string) (program int) {
	for {
		wrapper, isWrapper := wrappers[nameOf(argv[program])]
		next := wrapper.commandAfter(argv, program)
		if !isWrapper || next == len(argv) {
			return program
		}
		program = next
	}
}

// language describes an interpreter. Its first operand is its script: either code, or the name of a file.
type language struct {
	syntax
	shell    bool   // a POSIX shell
	inline   string // matches an option that announces code
	attached string // matches an option that contains the script
	repeats  bool   // more code may follow the first
	argument string // how its code reads the first argument
}

func languageOf(program string) (language, bool) {
	switch nameOf(program) {
	case "sh", "bash", "dash", "ash", "zsh", "ksh", "mksh":
		return language{syntax: syntax{short: "oO", long: "--rcfile --init-file"}, shell: true, inline: `-[a-zA-Z]*c[a-zA-Z]*`, argument: `"$1"`}, true
	case "fish", "csh", "tcsh":
		return language{inline: `-[a-z]*c|--command`, argument: `"$argv[1]"`}, true
	case "python", "pypy", "py":
		return language{syntax: syntax{short: "WX"}, inline: `-[a-zA-Z]*c`, attached: `-[cm].+`, argument: "sys.argv[1]"}, true
	case "node", "nodejs", "bun", "tsx":
		return language{syntax: syntax{short: "rC", long: "--require --import --loader --input-type --env-file"}, repeats: true,
			inline: `-e|-p|-pe|--eval|--print`, attached: `--eval=.+`, argument: "process.argv[1]"}, true
	case "perl":
		return language{syntax: syntax{short: "I"}, inline: `-[0-9a-z]*[eE]`, attached: `-[lnpw]*[eE].+`, repeats: true, argument: "$ARGV[0]"}, true
	case "ruby":
		return language{syntax: syntax{short: "IrC"}, inline: `-[a-z]*e`, attached: `-[lnpw]*e.+`, repeats: true, argument: "ARGV[0]"}, true
	case "php":
		return language{syntax: syntax{short: "cd"}, inline: `-r`, argument: "$argv[1]"}, true
	case "awk", "gawk", "mawk":
		return language{syntax: syntax{short: "Fv"}, inline: `-e|-f`, repeats: true, argument: "ARGV[1]"}, true
	case "sed", "lua", "rscript", "julia", "osascript":
		return language{inline: `-[a-zA-Z]*e|-f|--expression`, attached: `--(expression|file)=.+`, repeats: true}, true
	}
	return language{}, false
}

func matches(expression, word string) bool {
	return expression != "" && regexp.MustCompile(`(?s)^(`+expression+`)$`).MatchString(word)
}

// script is an argument that an interpreter runs.
type script struct {
	language
	// program and at are the indexes of the interpreter and of the script in the command line.
	program, at int
	isCode      bool // an option such as -c has announced it
}

// scripts finds the arguments that the interpreter at argv[program] runs: each piece of code that an option announces or
// contains, or else its first operand.
func (l language) scripts(argv []string, program int) (found []script) {
	announced := false
	for i := program + 1; i < len(argv); i++ {
		isOption := strings.HasPrefix(argv[i], "-") || l.shell && strings.HasPrefix(argv[i], "+")
		attached := matches(l.attached, argv[i])
		if isOption && !attached {
			announced = announced || matches(l.inline, argv[i])
			if l.takesValue(argv[i]) {
				i++
			}
			continue
		}
		isCode := announced || attached
		if isCode || len(found) == 0 {
			found = append(found, script{l, program, i, isCode})
		}
		if !isCode || !l.repeats {
			break
		}
		announced = false
	}
	return found
}

// scriptsOf finds the scripts of a command. Behind an unknown program, as in "docker run IMAGE sh -c CODE", an
// interpreter's name counts only with an option such as -c. Otherwise "grep python FILE" would seem to run FILE.
func scriptsOf(argv []string) (found []script) {
	program := programOf(argv)
	for i := program; i < len(argv); i++ {
		l, isInterpreter := languageOf(argv[i])
		if !isInterpreter {
			continue
		}
		for _, s := range l.scripts(argv, i) {
			if i == program || s.isCode {
				found = append(found, s)
			}
		}
	}
	return found
}

// joinedFrom finds a program that joins its arguments into a line for a shell. It returns the program's name and the
// index of the first such argument, or len(argv).
func joinedFrom(argv []string) (name string, from int) {
	program := programOf(argv)
	for i, word := range argv[:program] {
		startsShell := func(option string) bool { return matches(`-[EHn]*[is][EHnu]*|--login|--shell`, option) }
		if nameOf(word) == "sudo" && slices.ContainsFunc(argv[i:program], startsShell) {
			return "sudo", program
		}
	}
	switch name = nameOf(argv[program]); name {
	case "ssh":
		return name, syntax{short: "BbcDEeFIiJLlmOoPpQRSWw", operands: 1}.commandAfter(argv, program)
	case "pwsh", "powershell":
		if file := slices.IndexFunc(argv, func(word string) bool { return matches(`(?i).*\.ps1`, word) }); file > 0 {
			runsFile := matches(`(?i)-f(ile)?`, argv[file-1]) || name == "pwsh" && file == program+1
			if runsFile {
				return "", len(argv)
			}
		}
		return name, program + 1
	case "cmd", "su", "watch":
		return name, program + 1
	}
	return "", len(argv)
}

// isBatchFile tells that Windows would start a program through cmd.exe, which interprets its arguments.
func isBatchFile(program string) bool { return matches(`(?i).*\.(cmd|bat)[. ]*`, program) }
