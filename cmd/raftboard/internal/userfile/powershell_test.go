package userfile

import (
	"strings"
	"testing"
)

func TestAPipeOfOldPowerShellIsRefusedIfItMayHaveChangedTheText(t *testing.T) {
	for input, refused := range map[string]bool{"caf?": true, "\ufeffplain": true, "plain": false, "café?": false} {
		r := NewReader(t.Context(), strings.NewReader(input))
		r.DoubtStdin(false, func(text string) { t.Error(text) })
		if got, err := r.StoredText(Standard); (err != nil) != refused || !refused && string(got) != input {
			t.Errorf("%q was read as %q, %v", input, got, err)
		}
	}
}

func TestAQuestionMarkPassesOnceTheConsoleIsUTF8(t *testing.T) {
	var warning string
	r := NewReader(t.Context(), strings.NewReader("why?"))
	r.DoubtStdin(true, func(text string) { warning = text })
	if got, err := r.StoredText(Standard); err != nil || string(got) != "why?" || warning == "" {
		t.Errorf("it was read as %q, %v, with the warning %q", got, err, warning)
	}
}
