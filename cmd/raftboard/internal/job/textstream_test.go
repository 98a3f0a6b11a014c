package job

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	boardpb "raftboard/fsm/pb"
)

// streamed writes some parts with a pause after each, and returns the texts of the pieces.
func streamed(t *testing.T, pause time.Duration, parts ...string) (texts []string) {
	synctest.Test(t, func(t *testing.T) {
		stream := NewTextStream(func(piece []byte) error {
			var text string
			if err := json.Unmarshal(piece, &text); err != nil || !utf8.Valid(piece) || len(piece) > boardpb.MaxPieceBytes {
				t.Errorf("a piece of %d bytes: %v", len(piece), err)
			}
			texts = append(texts, text)
			return nil
		})
		for _, part := range parts {
			_, _ = stream.Write([]byte(part))
			time.Sleep(pause)
		}
		if err := stream.Close(); err != nil {
			t.Error(err)
		}
	})
	return texts
}

func TestAStreamSendsWholeCharacters(t *testing.T) {
	got := streamed(t, time.Second, "a\xf0", "\x9f", "\x98", "\x80b\xc3", "\xa9", "\xffc", "\xe2\x82")
	if want := []string{"a", "😀b", "é", "\uFFFDc", "\uFFFD"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAStreamGathersTextThatComesQuickly(t *testing.T) {
	got := streamed(t, 10*time.Millisecond, "a", "b", "c", "d")
	if want := []string{"a", "bc", "d"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAStreamSplitsALongText(t *testing.T) {
	text := strings.Repeat("€", 100_000) + strings.Repeat("\x01😀", 100_000)
	if got := streamed(t, 0, text); strings.Join(got, "") != text {
		t.Errorf("%d pieces give another text", len(got))
	}
}

func TestAStreamThatHasFailedTakesTheRestAndSaysSo(t *testing.T) {
	refused, calls := errors.New("refused"), 0
	stream := NewTextStream(func([]byte) error { calls++; return refused })
	for range 3 {
		if n, err := stream.Write(make([]byte, streamBacklog)); n != streamBacklog || err != nil {
			t.Errorf("Write gave %d, %v", n, err)
		}
	}
	if err := stream.Close(); err != refused || calls != 1 {
		t.Errorf("Close gave %v after %d calls", err, calls)
	}
}
