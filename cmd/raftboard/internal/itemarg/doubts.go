package itemarg

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"raftboard/internal/hint"
	"raftboard/internal/lazyregexp"
)

// This file finds commands that may run, but probably do not get the item's input, such as one with {} but without -I.
// Those in refusals.go would do harm with it.

// Each pattern is a constant: the first three match what people write in a command where they want the item's input, one of its fields or
// its key. usesBraces matches the programs that have their own use for braces.
var (
	inputWord  = lazyregexp.New(`(?:^|[^$%])(\{(?:line|input|item|value)?\})|^(\$1)$`)
	fieldWord  = lazyregexp.New(`^\{(\.\w+)+\}$`)
	keyWord    = lazyregexp.New(`\$RAFTBOARD_KEY\b|\$\{RAFTBOARD_KEY\}|\{key\}`)
	usesBraces = lazyregexp.New(`(^|[\s/;|&(])(find|fd|xargs|parallel|jq|yq|raftboard)\s`)
)

// emptyMember is a constant: an empty object as the value of a JSON member, such as a script may contain.
var emptyMember = lazyregexp.New(`"\s*:\s*\[?\{\}`)

// Doubt returns why a command that could run probably does not get its input, or nil.
func (c Command) Doubt() *Mistake {
	if c.Placeholder == "" {
		return c.doubtWithoutFlag()
	}
	s, isShell := c.shellCode()
	if !isShell || c.mentions(c.Argv[:s.at]...) { // a word before the script may get the input
		return nil
	}
	readsArguments := anyArgument.MatchString(c.Argv[s.at])
	if readsArguments {
		return nil
	}
	return &Mistake{"the script never reads its arguments, so it does not get the input", s.wayToPass(c.Placeholder)}
}

// scriptLacksArgument tells whether the command runs a shell script that reads $1, and gives it none.
func (c Command) scriptLacksArgument() bool {
	s, isShell := c.shellCode()
	if !isShell {
		return false
	}
	firstArgumentAt := s.at + 2 // the word right behind the script becomes $0
	return len(c.Argv) <= firstArgumentAt && readsFirstArgument(c.Argv[s.at])
}

// doubtWithoutFlag is Doubt for a command without -I, the flag that names a placeholder for the input.
func (c Command) doubtWithoutFlag() *Mistake {
	if word := c.strayPlaceholder(); word != "" {
		return Command{c.Argv, word}.lacksFlag(fmt.Sprintf("without -I, the command gets %s as it is", word))
	}
	if c.scriptLacksArgument() {
		return Command{c.Argv, Usual}.lacksFlag("the script gets no argument, so its $1 is empty")
	}
	line := strings.Join(c.Argv, " ")
	if usesBraces.MatchString(line) {
		return nil
	}
	if i := slices.IndexFunc(c.Argv, fieldWord.MatchString); i >= 0 {
		return &Mistake{fmt.Sprintf("the command gets %s as it is", c.Argv[i]), byShell(
			`take a field of the input with jq, as in: sh -c 'PROGRAM "$(jq -r .FIELD)"'`, "let a program of yours read the input's JSON on standard input")}
	}
	// A word such as $RAFTBOARD_KEY may work if a shell or another interpreter reads it.
	joiner, _ := joinedFrom(c.Argv)
	isInterpreted := joiner != "" || slices.ContainsFunc(scriptsOf(c.Argv), func(s script) bool { return s.isCode })
	if word := keyWord.FindString(line); word != "" && !isInterpreted {
		return &Mistake{fmt.Sprintf("the command gets %s as it is", word), byShell(
			`pass the item's key with a shell, as in: sh -c 'PROGRAM "$RAFTBOARD_KEY"'`, "let a program of yours read the variable RAFTBOARD_KEY")}
	}
	return nil
}

// argumentsOnly is a constant: the programs that people give to xargs, and that read standard input only if an argument says so.
const argumentsOnly = "echo printf basename dirname realpath ls stat du file touch mkdir rm rmdir cp mv ln chmod chown " +
	"curl wget ping dig host convert magick identify mogrify unzip"

// namesStdin is a constant: the arguments that make such a program read standard input, such as -, @-, png:- and -K-.
var namesStdin = lazyregexp.New(`(^|[@:=<]|^-[A-Za-z])-($|;)|/dev/(stdin|fd/0)`)

// UnreadInput returns a Mistake if a worker's command never reads standard input. Its user probably expects the input
// as the last argument, as with xargs. A pattern that is a single key is exempt, because its command needs no input.
func (c Command) UnreadInput(pattern string) *Mistake {
	name := nameOf(c.Argv[programOf(c.Argv)])
	takesStdin := func(word string) bool { return namesStdin.MatchString(word) || oneOf(nameOf(word), "xargs parallel") }
	getsInput := c.Placeholder != "" || !oneOf(name, argumentsOnly) || slices.ContainsFunc(c.Argv, takesStdin)
	if getsInput || !strings.Contains(pattern, "*") {
		return nil
	}
	return Command{c.Argv, Usual}.lacksFlag(name + " does not read standard input, so it does the same for every item")
}

// HasOperand tells whether the program gets an argument that is no option. With one, a command such as "curl URL" may be complete
// without the item's input.
func (c Command) HasOperand() bool {
	return slices.ContainsFunc(c.Argv[programOf(c.Argv)+1:], func(word string) bool { return !strings.HasPrefix(word, "-") })
}

// lacksFlag advises -I with c's placeholder. If the command would then be refused, it also gives that refusal's advice.
func (c Command) lacksFlag(cause string) *Mistake {
	advice := "add -I " + hint.Quote(c.Placeholder) + " before --"
	switch next := c.Refusal(""); {
	case next == nil:
	case next.Advice == readStdin:
		advice = "let the program read the input on standard input"
	default:
		advice += "; " + next.Advice
	}
	return &Mistake{cause, advice}
}

// strayPlaceholder returns a word that seems to stand for the input, such as {}, or "". It ignores braces that are a part of JSON, or of
// code in a language other than the shell's.
func (c Command) strayPlaceholder() string {
	scripts := scriptsOf(c.Argv)
	for i, word := range c.Argv {
		word = emptyMember.ReplaceAllString(word, `":null`)
		match := inputWord.FindStringSubmatch(word)
		if match == nil {
			continue
		}
		found := match[1] + match[2] // only one of the two groups has matched
		before := strings.Join(c.Argv[:i], " ") + " " + word[:strings.Index(word, found)]
		isString := strings.Contains(word, `"`+found+`"`) || strings.Contains(word, "'"+found+"'")
		isCode := slices.ContainsFunc(scripts, func(s script) bool { return s.at == i && !s.shell })
		switch {
		// The braces belong to a program such as find, or to Python's str.format.
		case usesBraces.MatchString(before), strings.Contains(word, ".format("):
		case word == found, isString:
			return found
		case !isCode && !json.Valid([]byte(word)):
			return found
		}
	}
	return ""
}
