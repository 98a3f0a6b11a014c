package lease_test

import (
	"errors"
	"math"
	"net/url"
	"strings"
	"testing"

	"raftboard/client"
	"raftboard/gateway/lease"
)

func handleFor(key string, generation uint64) lease.Handle {
	return lease.Handle{Incarnation: "b-00ff00ff00ff00ff", Loop: "l-0123456789abcdef", Key: key, Generation: generation}
}

func TestAHandleSurvivesCopyingAndNoticesMistakes(t *testing.T) {
	for _, h := range []lease.Handle{handleFor("claims/build", 3), handleFor("-/A_b.7.", math.MaxUint64), handleFor(strings.Repeat("k", 256), 1)} {
		text := h.String()
		if got, err := lease.Parse(text); got != h {
			t.Errorf("%s parsed as %v, %v", text, got, err)
		}
		for i := range text {
			for _, wrong := range []string{text[:i], text[:i] + text[i+1:], text[:i] + string(text[i]^1) + text[i+1:]} {
				if _, err := lease.Parse(wrong); !errors.Is(err, client.ErrBadRequest) {
					t.Errorf("%s passed for %s: %v", wrong, text, err)
				}
			}
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(handleFor("claims/build", 3).String(), uint64(1))
	f.Add("a.99999999999999999999."+strings.Repeat("7", 29), uint64(0))
	f.Fuzz(func(t *testing.T, text string, generation uint64) {
		for _, text := range []string{text, handleFor(text, generation).String()} { // the second has a valid checksum
			h, err := lease.Parse(text)
			if err != nil && !errors.Is(err, client.ErrBadRequest) || err == nil && (h.Generation == 0 || h.Key == "" || url.QueryEscape(text) != text) {
				t.Fatalf("%q parsed as %v, %v", text, h, err)
			}
		}
	})
}
