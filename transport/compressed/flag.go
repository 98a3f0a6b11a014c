package compressed

import (
	"errors"
	"strconv"
	"strings"
)

// Flag is a switch that also takes the name of the method, as in --compress=zstd.
type Flag bool

// Type implements pflag.Value.
func (f *Flag) Type() string { return "bool" }

// IsBoolFlag makes pflag leave a default of false out of the help. To make the value optional, the caller must set NoOptDefVal.
func (f *Flag) IsBoolFlag() bool { return true }

func (f *Flag) String() string { return strconv.FormatBool(bool(*f)) }

// Set implements pflag.Value.
func (f *Flag) Set(text string) error {
	switch strings.ToLower(text) {
	case "zstd", "zst", "true", "yes", "on", "1":
		*f = true
	case "none", "false", "no", "off", "0":
		*f = false
	default:
		return errors.New("zstd is the only method, and has no levels here")
	}
	return nil
}
