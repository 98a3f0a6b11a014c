package transport

import (
	"context"
	"testing"
)

// A session may last half an hour, and its credential may have been younger than what its node had applied.
func TestWhoIsKnownMeanwhileKeepsNoPlaceOfStrangers(t *testing.T) {
	s := &authenticator{member: &localMember{}, strangers: newGate("strangers", 1)}
	first, err := s.atTheDoor(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.atTheDoor(t.Context(), nil); err == nil {
		t.Error("there is room for two")
	}
	known(first)
	call, end := context.WithCancel(t.Context())
	defer end()
	if _, err := s.atTheDoor(call, nil); err != nil {
		t.Errorf("the place was not given back: %v", err)
	}
	known(first)
	if _, err := s.atTheDoor(t.Context(), nil); err == nil {
		t.Error("one place was given back twice")
	}
}
