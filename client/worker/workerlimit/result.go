package workerlimit

import (
	"cmp"

	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
)

// ResultBytes is the size of the largest result that a key takes. setting names that limit as "raftboard board settings" does.
func ResultBytes(key string, settings *boardpb.BoardSettings) (limit int, setting string) {
	for _, ns := range settings.GetNamespaces() {
		if ns.MaxValueBytes > 0 && keynames.Match(ns.Pattern, key) {
			return int(ns.MaxValueBytes), ns.Pattern + ":max_value_bytes"
		}
	}
	return int(cmp.Or(settings.GetMaxValueBytes(), boardpb.DefaultValueBytes)), "max_value_bytes"
}
