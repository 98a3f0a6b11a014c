package transfer

import (
	"errors"

	"github.com/spf13/pflag"

	"raftboard/client/worker/attachfile"
	"raftboard/cmd/raftboard/internal/cli"
)

// Hidden says what becomes of the hidden files below a directory.
type Hidden = attachfile.Hidden

// HiddenVariable passes a worker's --hidden to its jobs, which upload $RAFTBOARD_OUT themselves if they complete their items.
const HiddenVariable = "RAFTBOARD_HIDDEN"

// HiddenOutput is the choice of this job's worker. It holds for $RAFTBOARD_OUT only.
func HiddenOutput() Hidden { return Hidden(cli.Getenv(HiddenVariable)) }

// HiddenFlag declares --hidden. where says in which directories it applies.
func HiddenFlag(flags *pflag.FlagSet, hidden *Hidden, where string) {
	flags.Var(hiddenValue{hidden}, "hidden", "`include|skip` the files "+where+" whose names begin with a dot (default: refuse them)")
}

type hiddenValue struct{ to *Hidden }

func (v hiddenValue) Type() string   { return "string" }
func (v hiddenValue) String() string { return string(*v.to) }

func (v hiddenValue) Set(text string) error {
	if text == "" || !Hidden(text).IsValid() {
		return errors.New("it takes include or skip")
	}
	*v.to = Hidden(text)
	return nil
}
