package typed

import (
	"fmt"
	"log/slog"

	"raftboard/client/typed/internal/roundtrip"
)

// encoding/json drops some parts of a value without an error, such as unexported fields. This file reports such losses.

func notKept(what string, loss *roundtrip.Loss) error {
	return fmt.Errorf("JSON does not keep all of %s: %w", what, loss)
}

// encodeValue returns a value as JSON, and the part that the JSON leaves out, if there is one. If encoding/json would garble an answer
// from a model's SDK, it returns the provider's JSON. Any other value keeps the form of encoding/json, on which readers may rely.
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

// warnOnce logs only the first warning of a kind, so that a long queue or a polling loop does not flood the log.
func (b *Board) warnOnce(kind, text, item string) {
	if _, logged := b.warned.LoadOrStore(kind, true); !logged {
		slog.Warn("raftboard: "+text, "item", item)
	}
}

// decodeInput decodes an item's input, and looks for a field that has one name in T and another in the input.
// If strict is set, a certain mismatch is an error. Any other mismatch is logged.
func decodeInput[T any](b *Board, key string, text []byte, strict bool) (T, error) {
	input, err := decode[T]("the input", text)
	if err != nil {
		return input, err
	}
	if mismatch := roundtrip.Mismatched[T](text); mismatch != nil {
		err := fmt.Errorf("the input does not match the type %T: %w", input, mismatch)
		if strict && mismatch.Certain {
			return input, err
		}
		b.warnOnce(fmt.Sprintf("%T%s %t", input, mismatch.Unset, mismatch.Certain), err.Error(), key)
	}
	return input, nil
}
