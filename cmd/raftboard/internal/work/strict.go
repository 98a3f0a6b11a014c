package work

import "github.com/spf13/pflag"

// strictEnv is set for every job, because a client of release 0.6.0 inside it lets a mistake with steps pass without this.
const strictEnv = "RAFTBOARD_STRICT=1"

// acceptStrict accepts --strict, which stands in many scripts. It does nothing, because every worker is strict.
func acceptStrict(flags *pflag.FlagSet) {
	flags.Bool("strict", false, "")
	flags.Lookup("strict").Hidden = true
}
