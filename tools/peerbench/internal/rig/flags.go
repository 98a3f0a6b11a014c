package rig

import (
	"flag"
	"fmt"
	"slices"
	"strings"
)

// CheckChoice refuses a word that the default of the named flag does not list.
func CheckChoice(name string, chosen []string) error {
	all := flag.Lookup(name).DefValue
	for _, word := range chosen {
		if !slices.Contains(strings.Split(all, ","), word) {
			return fmt.Errorf("--%s: %q is none of %s", name, word, all)
		}
	}
	return nil
}
