package typed

import (
	"fmt"
	"log/slog"

	"raftboard/client/typed/internal/roundtrip"
)

func notKept(what string, loss *roundtrip.Loss) error {
	return fmt.Errorf("JSON does not keep all of %s: %w", what, loss)
}

// encodeValue also returns what the encoding leaves out. An answer from a model's SDK that encoding/json would garble
// is stored as it was sent. Any other value keeps the form of encoding/json, on which its readers may rely.
func encodeValue[T any](what string, value T) ([]byte, *roundtrip.Loss, error) {
	text, err := encode(what, value)
	if err != nil {
		return nil, nil, err
	}
	loss := roundtrip.Dropped(value)
	if loss != nil {
		if original := roundtrip.Original(value); original != nil {
			return original, nil, nil
		}
	}
	return text, loss, nil
}

// warnOfLoss logs a loss, unless it is nil.
func warnOfLoss(what string, loss *roundtrip.Loss) {
	if loss != nil {
		slog.Warn("raftboard: " + notKept(what, loss).Error())
	}
}
