package typed

import (
	"fmt"
	"log/slog"

	"raftboard/client/typed/internal/roundtrip"
)

func notKept(what string, loss *roundtrip.Loss) error {
	return fmt.Errorf("JSON does not keep all of %s: %w", what, loss)
}

// warnOfLoss logs what the encoding of a value leaves out, and tells whether there was anything.
func warnOfLoss(what string, value any) bool {
	loss := roundtrip.Dropped(value)
	if loss != nil {
		slog.Warn("raftboard: " + notKept(what, loss).Error())
	}
	return loss != nil
}
