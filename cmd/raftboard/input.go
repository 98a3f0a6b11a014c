package main

import (
	"cmp"
	"strings"

	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
)

// valueFlags say where a value comes from when it is no argument.
type valueFlags struct {
	file  string
	text  bool
	field string // of the request that takes the value
}

func (v *valueFlags) declare(fs *pflag.FlagSet) {
	v.declareFile(fs)
	v.field = "value"
	fs.BoolVar(&v.text, "text", false, "the input is text: store it as one JSON string")
	fromEnv(fs, "text")
}

const patchField = "patch"

// declareFile is for phases, whose data is an object and never text.
func (v *valueFlags) declareFile(fs *pflag.FlagSet) {
	v.field = patchField
	fs.StringVar(&v.file, "file", "", "read the value from this file, byte for byte (- is standard input)")
}

// source returns the input that holds the value: - or @FILE or --file. It is "" for a literal argument.
func (v *valueFlags) source(args []string) (string, error) {
	switch {
	case len(args) == 0 && v.file == "":
		return "", exitcode.Usagef(`'"text"' or - or @FILE`, "a value is missing")
	case len(args) == 0:
		return v.file, nil
	case v.file != "":
		return "", exitcode.Usagef("leave out one of them", "both a value and --file were given")
	case args[0] == "@":
		return "", exitcode.Usagef("@FILE", "@ names no file")
	case args[0] == userfile.Standard || strings.HasPrefix(args[0], "@"):
		return strings.TrimPrefix(args[0], "@"), nil
	}
	return "", nil
}

// load returns the value unchecked, and tells whether it was a literal argument.
func (v *valueFlags) load(args []string, read func(name string) ([]byte, error)) (raw []byte, literal bool, err error) {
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

// read gets the value of a write. Without --text its bytes stay as they are.
func (v *valueFlags) read(in *userfile.Reader, args []string) ([]byte, error) {
	raw, literal, err := v.load(args, in.Bytes)
	switch {
	case err != nil:
		return nil, err
	case v.text:
		return render.AppendString(nil, string(raw)), userfile.CheckText("the text", string(raw))
	case len(raw) == 0 && v.field != "value": // the board decides whether it may be left out
		return raw, nil
	}
	return raw, userfile.Value{Field: v.field, Argument: literal, TextFlag: v.field != patchField}.Check(raw)
}

// readText gets a text: the argument, or - for standard input, or --file. A leading @ names no file here.
func readText(args []string, file string, read func(name string) ([]byte, error)) (string, error) {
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

// refusal is one this program decides, in the form the board would give it.
func refusal(code boardpb.Code, message, hint string) error {
	return &exitcode.Refused{Result: &boardpb.Result{Code: code, Message: message, Hint: hint}}
}
