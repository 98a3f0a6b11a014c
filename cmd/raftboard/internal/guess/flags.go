package guess

import (
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/internal/errors/hint"
	"raftboard/internal/errors/mend"
)

// scan sorts the words after the command into arguments, flags and a child's command. It returns false if a flag has no counterpart in
// raftboard. Even then it scans the remaining words, so that the line keeps the flags that choose its board.
func (l *Line) scan(words []string) bool {
	s := scanner{Line: l, rest: words}
	understood := true
	for len(s.rest) > 0 {
		word := s.next()
		isNullFlag := word == "-0" && l.is("post", "work") // as in xargs -0
		switch {
		case word == "--" && strings.Contains(l.cmd.Use, "CMD"):
			l.child = append(l.child, s.rest...)
			s.rest = nil
		case word == "--":
			l.args = append(l.args, s.rest...)
			s.rest = nil
		case s.belongsToChild(word):
			l.child = append(l.child, word)
			l.changed = true
		case l.is("history", "list") && isDashed(word) && number.MatchString(word): // as in git log -5
			l.add("limit", word[1:])
		case isDashed(word) && !number.MatchString(word), isNullFlag:
			understood = s.flag(word) && understood
		default:
			l.args = append(l.args, word)
			l.changed = l.changed || isDashed(word)
		}
	}
	if l.is("post") {
		understood = l.mendWait() && understood
	}
	if s.prefix && len(l.args) > 0 {
		if name := l.args[0]; strings.TrimRight(name, "/:*") == name {
			l.note("NAME/** matches the keys below a name; for the names that begin with it, write NAME* instead")
		}
		l.args[0] = strings.TrimPrefix(mend.Key(strings.TrimRight(l.args[0], "*"))+"/**", "/")
		l.drop("yes") // remove --yes, because the user has not seen what this pattern matches
	}
	return understood
}

type scanner struct {
	*Line
	rest   []string
	prefix bool // a flag such as --prefix has said that the first argument is a prefix of keys
	inline bool // a child's command has begun without --
}

func (s *scanner) next() (word string) {
	if len(s.rest) > 0 {
		word, s.rest = s.rest[0], s.rest[1:]
	}
	return word
}

// belongsToChild tells whether a word is part of a child's command before which the -- was forgotten. Such a command begins at
// the name of an installed program. It takes all later words, except the flags that are clearly raftboard's.
func (s *scanner) belongsToChild(word string) bool {
	if s.inline {
		name, _, _ := strings.Cut(word, "=")
		isOurs := strings.HasPrefix(name, "--") && s.cmd.LocalFlags().Lookup(name[2:]) != nil
		isDashJ := s.is("work") && strings.TrimRight(word, "0123456789") == "-j" // other short flags may well be the program's
		if isDashJ {
			s.note("-j goes to the worker here; if it is your program's, move it to the end")
		}
		return !isOurs && !isDashJ
	}
	if s.is("work", "mutate") && len(s.args) == 1 && !slices.Contains(s.rest, "--") {
		_, err := exec.LookPath(word)
		s.inline = err == nil
	}
	return s.inline
}

// splitFlag takes a flag apart. A value is joined to a long one with =, and to a short one with or without.
func splitFlag(word string) (name, given string, joined bool) {
	if long, is := strings.CutPrefix(word, "--"); is {
		return strings.Cut(long, "=")
	}
	return word[1:2], strings.TrimPrefix(word[2:], "="), len(word) > 2
}

func flagOf(cmd *cobra.Command, name string) *pflag.Flag {
	cmd.InitDefaultHelpFlag() // which also merges the global flags
	if len(name) == 1 {
		return cmd.Flags().ShorthandLookup(name)
	}
	return cmd.Flags().Lookup(name)
}

// flag adds one flag to the line, and takes its value from the next word if it needs one. It returns false if the flag lacks its value
// or cannot be translated.
func (s *scanner) flag(word string) bool {
	name, given, joined := splitFlag(word)
	f := flagOf(s.cmd, name)
	switch {
	case f == nil:
		return s.foreignFlag(name, given, joined)
	case !joined && s.isBareWait(f):
		s.changed = true
		s.askForResult()
		return true
	case f.NoOptDefVal != "": // the flag needs no value
		s.flags = append(s.flags, option{f.Name, []string{word}})
		return true
	case joined: // the value is in given already, so word keeps only the flag
		word = "--" + f.Name
	case len(s.rest) == 0:
		return false
	default:
		given = s.next()
	}
	// The value of these flags is handled as the line's first argument. s.lead remembers the flag that must be written before it.
	if slices.Contains([]string{"post to", "claim next", "run next"}, s.verb()+" "+f.Name) {
		s.lead = word
		s.args = slices.Insert(s.args, 0, given)
		return true
	}
	lacksUnit := number.MatchString(given) && given != "0"
	if lacksUnit && f.Value.Type() == "duration" {
		s.note("a duration needs a unit, such as ms, s, m or h")
		unit := "s"
		if strings.HasSuffix(given, "000") && f.Name == "delay" { // as BullMQ counts it
			unit = "ms"
		}
		given += unit
		s.changed = true
	}
	s.flags = append(s.flags, option{f.Name, []string{word, given}})
	return true
}

// FlagOf finds the row of the table Flags for a flag that a command lacks.
func FlagOf(cmd *cobra.Command, name string) (Flag, bool) {
	for _, row := range Flags {
		fits := cmd.Parent() == cmd.Root() && slices.Contains(strings.Fields(row.Commands), cmd.Name())
		if fits && slices.Contains(strings.Fields(row.Theirs), name) {
			return row, true
		}
	}
	return Flag{}, false
}

// commonFlag finds the row of commonFlags for a flag, if the command has our counterpart.
func commonFlag(cmd *cobra.Command, name string) (Flag, bool) {
	for _, row := range commonFlags {
		ours, _, _ := splitFlag(row.Ours)
		if slices.Contains(strings.Fields(row.Theirs), name) && flagOf(cmd, ours) != nil {
			return row, true
		}
	}
	return Flag{}, false
}

// foreignFlag translates a flag that the command lacks, by the tables in words.go. given is its value if joined is true. Otherwise a
// value is the next word. It returns false if there is no translation.
func (s *scanner) foreignFlag(name, given string, joined bool) bool {
	row, known := FlagOf(s.cmd, name)
	if !known {
		row, known = commonFlag(s.cmd, name)
	}
	if !known && s.Stray == "" {
		s.Stray = name
	}
	s.note(hint.Local.Reword(row.Note))
	if !known || row.Takes == noWay {
		return false
	}
	s.changed = true
	standsAlone := row.Takes == nothing || row.Takes == asPrefix
	if !joined && !standsAlone {
		given = s.next()
	}
	switch row.Takes {
	case nothing:
		return !joined && (row.Ours == "" || s.flag(row.Ours))
	case state: // the value is the name of our flag
		return given != name && s.flag("--"+given)
	case retries: // our flag counts the first attempt too
		n, err := strconv.Atoi(given)
		return err == nil && s.flag(row.Ours+"="+strconv.Itoa(n+1))
	case asPrefix:
		s.prefix = true
		if joined && len(name) > 1 {
			s.args = append(s.args, given)
		}
	case subject:
		s.args = slices.Insert(s.args, 0, given)
	case argument:
		s.args = append(s.args, given)
	case script:
		s.child = []string{"sh", "-c", given}
	default:
		return row.Ours == "" || s.flag(row.Ours+"="+given)
	}
	return true
}
