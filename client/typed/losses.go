package typed

import (
	"fmt"
	"log/slog"

	"raftboard/client/typed/internal/roundtrip"
)

// encoding/json drops some parts of a value without an error, such as unexported fields. This file refuses such values.

func notKept(what string, loss *roundtrip.Loss) error {
	return fmt.Errorf("JSON does not keep all of %s: %w", what, loss)
}

// encodeValue returns a value as JSON, or an error if the JSON would leave a part of it out. If encoding/json would garble an answer
// from a model's SDK, it returns the provider's JSON. Any other value keeps the form of encoding/json, on which readers may rely.
func encodeValue[T any](what string, value T) ([]byte, error) {
	text, err := encode(what, value)
	if err != nil {
		return nil, err
	}
	if loss := roundtrip.Dropped(value); loss != nil {
		if original := roundtrip.Original(value); original != nil {
			return original, nil
		}
		return nil, notKept(what, loss)
	}
	return text, nil
}

// warnOnce logs only the first warning of a kind, so that a long queue or a polling loop does not flood the log.
func (b *Board) warnOnce(kind, text, item string) {
	if _, logged := b.warned.LoadOrStore(kind, true); !logged {
		slog.Warn("raftboard: "+text, "item", item)
	}
}

// decodeInput is decode for an item's input. It also refuses one that has a field which T lacks, and lacks a required one of T's,
// because a renamed field would run the job with a zero value.
func decodeInput[T any](text []byte) (T, error) {
	input, err := decode[T]("the input", text)
	if err != nil {
		return input, err
	}
	if mismatch := roundtrip.Mismatched[T](text); mismatch != nil {
		return input, fmt.Errorf("the input does not fit the type %T: %w", input, mismatch)
	}
	return input, nil
}
