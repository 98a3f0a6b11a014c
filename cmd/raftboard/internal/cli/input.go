package cli

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	"raftboard/internal/hint"
)

// ValueFlags say where a value comes from when it is no argument.
type ValueFlags struct {
	File  string
	Text  bool
	Field string // of the request that takes the value

	// Flag names the flag that holds the value, such as --result. It is "" if the value is an argument.
	Flag string
	// MayBeText says that the command takes plain text even without --text.
	MayBeText bool
}

func (v *ValueFlags) Declare(fs *pflag.FlagSet) {
	FileFlag(fs, &v.File, "file", fileUsage)
	if !v.MayBeText {
		annotate(fs, "file", textFileNote, onlyWithText)
	}
	v.Field = "value"
	fs.BoolVar(&v.Text, "text", false, "take the value as text, and store it as a JSON string")
	FromEnv(fs, "text")
}

const (
	patchField = "patch"
	fileUsage  = "read the input from this file, or - for standard input"
)

// DeclareFile is for phases, whose data is an object and never text.
func (v *ValueFlags) DeclareFile(fs *pflag.FlagSet) {
	v.Field = patchField
	fs.StringVar(&v.File, "file", "", fileUsage)
}

// source returns the input that holds the value: - or @FILE or --file. It is "" for a literal argument.
func (v *ValueFlags) source(args []string) (string, error) {
	switch {
	case len(args) == 0 && v.File == "" && (v.Text || v.MayBeText):
		return "", exitcode.Usagef("add the text, or - to read it from standard input, or --file FILE", "a value is missing")
	case len(args) == 0 && v.File == "":
		advice := hint.Local.Choose(`add a JSON value such as '"text"', or - to read it from standard input, or @FILE`,
			`add a value, or - to read it from standard input, or "@FILE"; PowerShell drops an @FILE without quotes, and PowerShell 5.1 also drops an empty argument`)
		return "", exitcode.Usagef(advice, "a value is missing")
	case len(args) == 0:
		return v.File, nil
	case v.File != "":
		return "", exitcode.Usagef("leave out one of them", "both a value and --file were given")
	case args[0] != userfile.Standard && (v.Text || v.MayBeText):
		return "", v.refuseFileName(args[0])
	case args[0] == "@":
		return "", exitcode.Usagef("@FILE", "@ names no file")
	case args[0] == userfile.Standard || strings.HasPrefix(args[0], "@"):
		return strings.TrimPrefix(args[0], "@"), nil
	}
	return "", nil
}

// refuseFileName refuses a text that looks like @FILE and names a file that exists. A script may have the text from anybody, so the
// file must not be read. Nor may its name be stored in silence, because the caller may have meant its content.
func (v *ValueFlags) refuseFileName(text string) error {
	name, hasAt := strings.CutPrefix(text, "@")
	if !hasAt {
		return nil
	}
	info, err := os.Stat(name)
	if isFile := err == nil && !info.IsDir(); !isFile && name != userfile.Standard {
		return nil
	}
	advice := "to send the file, give --file " + hint.Quote(name) + "; to send these very characters, pipe them to standard input, and give -"
	if v.Flag != "" {
		advice = "pipe the file, or these very characters, to standard input, and give " + v.Flag + " -"
	}
	return exitcode.Usagef(advice, "%q could be a text or the name of a file, so nothing was sent", text)
}

// Load returns the value unchecked, and tells whether it was a literal argument.
func (v *ValueFlags) Load(args []string, read func(name string) ([]byte, error)) (raw []byte, literal bool, err error) {
	source, err := v.source(args)
	switch {
	case err != nil:
		return nil, false, err
	case source == "":
		return []byte(args[0]), true, nil
	}
	raw, err = read(source)
	return raw, false, err
}

// Read gets the value of a write. Without --text, JSON in plain UTF-8 stays as it is, byte for byte.
func (v *ValueFlags) Read(in *userfile.Reader, args []string) ([]byte, error) {
	read := in.StoredJSON
	if v.Text {
		read = in.StoredText
	}
	raw, literal, err := v.Load(args, read)
	switch {
	case err != nil:
		return nil, err
	case v.Text:
		return render.AppendString(nil, string(raw)), userfile.CheckText("the text", string(raw))
	case len(raw) == 0 && v.Field != "value": // the board decides whether a field other than "value" may be empty
		return raw, nil
	}
	value := userfile.Value{Field: v.Field, Argument: literal, TextFlag: v.Field != patchField}
	// With --text, @FILE would be refused, so the advice must name the other way to send the file.
	if file, isNamed := strings.CutPrefix(First(args), "@"); isNamed {
		value.SendAsText = "to send the file as plain text, give --text --file " + hint.Quote(file)
		if v.Flag != "" {
			value.SendAsText = "to send the file as plain text, pipe it to standard input, and give --text " + v.Flag + " -"
		}
	}
	return raw, value.Check(raw)
}

// ReadBeside is Read for a write that may attach files. With files, a value that is left out is null.
func (v *ValueFlags) ReadBeside(files []string, in *userfile.Reader, args []string) ([]byte, error) {
	if len(files) > 0 && len(args) == 0 && v.File == "" {
		return []byte("null"), nil
	}
	raw, readErr := v.Read(in, args)
	info, statErr := os.Stat(First(args))
	if len(files) == 0 || statErr != nil {
		return raw, readErr
	}
	// The value names a file. That is suspect, because the shell turns --attach *.pdf into one attachment and a value. It is
	// refused if it is no valid value, or with --text, if that file lies beside an attached one.
	textIsSibling := v.Text && !info.IsDir() && isLeftOut(args[0], files)
	if readErr != nil || textIsSibling {
		return nil, exitcode.Usagef("repeat --attach for each file, or attach their directory; to store the path itself, pipe it to --text -",
			"%q is a file, and stands in the place of the value", args[0])
	}
	return raw, nil
}

// isLeftOut tells whether a file is in the same directory as an attached file, without being attached itself.
func isLeftOut(file string, attached []string) bool {
	return !slices.ContainsFunc(attached, func(path string) bool { return filepath.Clean(path) == filepath.Clean(file) }) &&
		slices.ContainsFunc(attached, func(path string) bool { return filepath.Dir(path) == filepath.Dir(file) })
}

// ReadText gets a text: the argument, or - for standard input, or --file. A leading @ names no file here.
func ReadText(args []string, file string, read func(name string) ([]byte, error)) (string, error) {
	switch {
	case len(args) > 0 && file != "":
		return "", exitcode.Usagef("leave out one of them", "both a text and a file were given")
	case len(args) == 0 && file == "":
		return "", exitcode.Usagef("TEXT or - or --file FILE", "a text is missing")
	case len(args) > 0 && args[0] != userfile.Standard:
		return args[0], nil
	}
	file = cmp.Or(file, userfile.Standard)
	raw, err := read(file)
	return string(raw), cmp.Or(err, userfile.CheckText(userfile.Label(file), string(raw)))
}

// CiteFlag adds --cite to a command that stores a record.
func CiteFlag(fs *pflag.FlagSet, cites *[]string) {
	fs.StringArrayVar(cites, "cite", nil, "cite this source, such as facts/a, facts/a@3, lease:claims/a#2 or msg:17; repeatable")
}
