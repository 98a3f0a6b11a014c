package transport

import (
	"context"
	"testing"

	"raftboard/transport/internal/auth"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/member"
)

// A session may last half an hour, and its credential may have been younger than what its node had applied.
func TestWhoIsKnownMeanwhileKeepsNoPlaceOfStrangers(t *testing.T) {
	s := &auth.Authenticator{Member: &member.Local{}, Strangers: limits.NewGate("strangers", 1)}
	first, err := s.AtTheDoor(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.AtTheDoor(t.Context(), nil); err == nil {
		t.Error("there is room for two")
	}
	auth.Known(first)
	call, end := context.WithCancel(t.Context())
	defer end()
	if _, err := s.AtTheDoor(call, nil); err != nil {
		t.Errorf("the place was not given back: %v", err)
	}
	auth.Known(first)
	if _, err := s.AtTheDoor(t.Context(), nil); err == nil {
		t.Error("one place was given back twice")
	}
}
